//! Tests logins and TLS against real servers.

mod guarded;

use depbench_workloads::{Connector, Credentials, DriverKind, LoadJob};
use records::ErrorKind;
use vocab::ids::Phase;
use vocab::units::Span;

use self::guarded::Guarded;

fn without_tls(credentials: Credentials) -> Credentials {
    Credentials {
        tls: None,
        ..credentials
    }
}

fn start_redis(certificate: &str) -> Guarded {
    let script = format!(
        "exec redis-server --bind 127.0.0.1 --port 0 --tls-port $PORT --tls-cert-file {certificate}.pem \
         --tls-key-file {certificate}.key --tls-ca-cert-file ca.pem --requirepass $PASSWORD --user root on \\>$PASSWORD allkeys +@all"
    );
    Guarded::start(DriverKind::Resp, &script)
}

#[test]
fn redis() {
    let server = start_redis("own");
    server.serves(server.right());
    server.serves(server.as_user(None));
    let anonymous = Credentials {
        tls: server.right().tls,
        ..Credentials::default()
    };
    server.denies(server.mistakes().into_iter().chain([
        (anonymous, "asks for a password"),
        (
            server.with_tls(|tls| tls.identity = None),
            "requires a client certificate",
        ),
        (
            server.with_tls(|tls| tls.authority = None),
            "not signed by a trusted CA",
        ),
        (
            server.with_tls(|tls| tls.authority = Some("text".to_owned())),
            "holds no certificate",
        ),
        (server.with_tls(|tls| tls.server_names.clear()), "db.test"),
    ]));
}

#[test]
fn a_self_signed_certificate_must_be_trusted_or_left_unverified() {
    let server = start_redis("stranger");
    let mut trusting = server.with_tls(|tls| tls.authority = Some(server.file("stranger.pem")));
    server.serves(trusting.clone());
    server.serves(server.with_tls(|tls| tls.skips_verification = true));
    trusting.tls.as_mut().unwrap().server_names.clear();
    server.denies([
        (server.right(), "not signed by a trusted CA"),
        (trusting, "db.test"),
    ]);
}

#[test]
fn etcd() {
    let script = r#"
        etcd --unsafe-no-fsync --bcrypt-cost 4 --election-timeout 500 --listen-peer-urls unix://peer:0 \
            --listen-client-urls https://127.0.0.1:$PORT,http://127.0.0.2:$PORT --advertise-client-urls https://127.0.0.1:$PORT \
            --cert-file own.pem --key-file own.key --trusted-ca-file ca.pem &
        post() { python3 -c "import http.client as h; c = h.HTTPConnection('127.0.0.2:$PORT'); \
            c.request('POST', '/v3/auth/$1', '$2'); exit(c.getresponse().status != 200)"; }
        until post role/add '{"name": "root"}'; do sleep 0.2; done
        post user/add '{"name": "root", "password": "'$PASSWORD'"}'
        post user/grant '{"user": "root", "role": "root"}'
        post enable {}
        echo prepared; wait"#;
    let mut server = Guarded::start(DriverKind::Etcd, script);
    server.until_logged("prepared\n");
    server.admits_only_the_right_credentials();
}

#[test]
fn an_expired_or_outdated_token_of_etcd_fails_no_request() {
    // A new role outdates all tokens.
    for (lifetime, meanwhile) in [("2s", "true"), ("5m", "add_role")] {
        let script = r#"
            echo only-a-key-for-this-test >jwt.key
            etcd --unsafe-no-fsync --bcrypt-cost 4 --election-timeout 500 --listen-peer-urls unix://peer:0 \
                --listen-client-urls http://127.0.0.1:$PORT --advertise-client-urls http://127.0.0.1:$PORT \
                --auth-token jwt,sign-method=HS256,priv-key=jwt.key,ttl=$LIFETIME &
            post() { python3 -c "import http.client as h, json; c = h.HTTPConnection('127.0.0.1:$PORT'); \
                c.request('POST', '/v3/auth/$1', '$2', {'Authorization': '$3'} if '$3' else {}); r = c.getresponse(); \
                print(json.load(r).get('token', '')); exit(r.status != 200)"; }
            root='{"name": "root", "password": "'$PASSWORD'"}'
            add_role() { post role/add '{"name": "r'$1'"}' $(post authenticate "$root"); }
            until post role/add '{"name": "root"}'; do sleep 0.2; done
            post user/add "$root"
            post user/grant '{"user": "root", "role": "root"}'
            post enable {}
            for turn in $(seq 60); do $MEANWHILE $turn; echo prepared; sleep 0.5; done"#;
        let script = format!("LIFETIME={lifetime} MEANWHILE={meanwhile}{script}");
        let mut server = Guarded::start(DriverKind::Etcd, &script);
        server.until_logged("prepared\n");
        let workload = r#"{"clients": 4, "connections": 1, "write": "50%", "think": "10ms"}"#;
        let mut job = LoadJob::new(
            DriverKind::Etcd,
            vec![server.address],
            serde_json::from_str(workload).unwrap(),
            &[(Phase::Baseline, Span::seconds(4))],
        );
        job.settings.connector = without_tls(server.right()).into();
        let reported = crate::support::run(job);
        assert!(reported.totals().ok > 0);
        assert_eq!(reported.errors(ErrorKind::Server), 0, "{lifetime}");
    }
}

#[test]
fn postgres() {
    let script = r#"
        PATH=$PATH:$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
        [ $(id -u) != 0 ] || { chown -R nobody .; user='setpriv --reuid nobody'; }
        $user initdb -D db -U root --no-sync --no-locale
        printf '%s\n' "ALTER ROLE root PASSWORD '$PASSWORD'" "SET password_encryption = md5" \
            "CREATE USER old SUPERUSER PASSWORD '$PASSWORD'" "CREATE USER clear SUPERUSER PASSWORD '$PASSWORD'" |
            $user postgres --single -F -D db postgres
        printf '%s\n' 'host all old all md5' 'host all clear all password' \
            'hostssl all root all scram-sha-256 clientcert=verify-ca' >db/pg_hba.conf
        exec $user postgres -F -D db -h 127.0.0.1 -p $PORT -k '' --ssl=on --ssl_cert_file=../own.pem --ssl_key_file=../own.key \
            --ssl_ca_file=../ca.pem --dynamic_shared_memory_type=mmap"#;
    let mut server = Guarded::start(DriverKind::Postgres, script);
    server.until_logged("ready to accept");
    server.login.database = Some("postgres".to_owned());
    server.admits_only_the_right_credentials();
    server.serves(without_tls(server.as_user(Some("old"))));
    server.serves(server.as_user(Some("clear")));
}

#[test]
fn mariadb() {
    let script = r#"
        PATH=$PATH:/usr/sbin
        options="--no-defaults --datadir=$PWD/db --innodb-log-file-size=8M --innodb-flush-method=nosync --debug-no-sync"
        mariadb-install-db $options --skip-test-db
        echo "GRANT ALL ON *.* TO app IDENTIFIED BY '$PASSWORD';" >init.sql
        exec mariadbd $options --user=$(id -un) --bind-address=127.0.0.1 --port=$PORT --socket=$PWD/socket --skip-name-resolve \
            --init-file=$PWD/init.sql --ssl-cert=$PWD/own.pem --ssl-key=$PWD/own.key --ssl-ca=$PWD/ca.pem"#;
    let mut server = Guarded::start(DriverKind::Mysql, script);
    server.until_logged("ready for connections");
    server.login.user = Some("app".to_owned());
    server.login.database = Some("my-shop".to_owned());
    server.admits_only_the_right_credentials();
    server.serves(without_tls(server.right()));
}

#[test]
fn mongodb() {
    let script = concat!(
        "openssl rand -hex 16 >members.key; chmod 600 members.key
        mongod --dbpath . --bind_ip 127.0.0.1 --port $PORT --nounixsocket --replSet one --keyFile members.key \
            --tlsMode allowTLS --tlsCertificateKeyFile both.pem --tlsCAFile ca.pem &
        python3 - <<'END'\n",
        include_str!("logins/first_user.py"),
        "END\necho prepared; wait"
    );
    let mut server = Guarded::start(DriverKind::Mongodb, script);
    server.until_logged("prepared\n");
    server.admits_only_the_right_credentials();
    server.serves(without_tls(server.right()));
}

#[test]
fn nats() {
    let script = r#"
        nats-server -a 127.0.0.1 -p $PORT -js -sd . --user root --pass $PASSWORD \
            --tlsverify --tlscert own.pem --tlskey own.key --tlscacert ca.pem &
        until grep -q 'Server is ready' log; do kill -0 $!; sleep 0.1; done
        python3 - <<END
import socket, ssl
server = socket.create_connection(("127.0.0.1", $PORT))
server.makefile().readline()
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
tls.load_verify_locations("ca.pem")
tls.load_cert_chain("both.pem")
server = tls.wrap_socket(server, server_hostname="db.test")
stream = b'{"name": "KV_depbench", "subjects": ["\$KV.depbench.>"], "storage": "memory"}'
server.sendall(b'CONNECT {"user": "root", "pass": "$PASSWORD"}\r\nSUB made 1\r\n')
server.sendall(b"PUB \$JS.API.STREAM.CREATE.KV_depbench made %d\r\n%s\r\n" % (len(stream), stream))
next(line for line in server.makefile() if line.startswith("MSG"))
END
        echo prepared; wait"#;
    let mut server = Guarded::start(DriverKind::Nats, script);
    server.until_logged("prepared\n");
    server.serves(server.right());
    let plain = (without_tls(server.right()), "requires TLS");
    server.denies(server.mistakes().into_iter().chain([plain]));
}

#[test]
fn zookeeper() {
    // The server closes the session of a client that has not logged in.
    let script = r#"
        printf '%s\n' dataDir=$PWD/db secureClientPortAddress=127.0.0.1 secureClientPort=$PORT admin.enableServer=false forceSync=no \
            serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory enforce.auth.enabled=true enforce.auth.schemes=digest \
            ssl.keyStore.location=both.pem ssl.trustStore.location=ca.pem >zoo.cfg
        classes=$(printf '%s:' /usr/share/java/zookeeper.jar /usr/share/java/slf4j-simple.jar /usr/share/java/netty-*.Final.jar)
        exec java -Xmx200m -XX:TieredStopAtLevel=1 -cp $classes org.apache.zookeeper.server.ZooKeeperServerMain $PWD/zoo.cfg"#;
    let mut server = Guarded::start(DriverKind::Zookeeper, script);
    server.until(|server| {
        let member = Connector::from(server.right()).to(server.address);
        let status =
            crate::support::answer_to(depbench_workloads::zookeeper::member_status(member));
        status.is_ok_and(|status| status.is_leader())
    });
    server.serves(server.right());
    // ZooKeeper accepts any password.
    server.denies(server.mistakes().into_iter().skip(1));
}
