use std::{
    fs,
    io::{BufRead, Write},
    time::Instant,
};
pub fn pct(mut v: Vec<f64>) -> String {
    if v.is_empty() {
        return "- -".into();
    }
    v.sort_by(|a, b| a.partial_cmp(b).unwrap());
    format!("{:.1} {:.1}", v[v.len() / 2], v[(v.len() as f64 * 0.99) as usize])
}
pub fn us(t: Instant) -> f64 {
    t.elapsed().as_nanos() as f64 / 1000.0
}
pub fn env(n: &str) -> Option<String> {
    std::env::var(n).ok().filter(|s| !s.is_empty())
}
pub fn num(n: &str, d: u64) -> u64 {
    env(n).map(|s| s.parse().unwrap()).unwrap_or(d)
}
pub fn order(k: u8, n: u64) -> [u8; 9] {
    let mut b = [0u8; 9];
    b[0] = k;
    b[1..].copy_from_slice(&n.to_le_bytes());
    b
}
pub fn say(s: &str) {
    println!("{s}");
    std::io::stdout().flush().unwrap();
}
pub fn lines() -> tokio::sync::mpsc::UnboundedReceiver<Vec<String>> {
    let (t, r) = tokio::sync::mpsc::unbounded_channel();
    std::thread::spawn(move || {
        for l in std::io::stdin().lock().lines() {
            let Ok(l) = l else { break };
            if t.send(l.split(' ').map(|s| s.to_string()).collect()).is_err() {
                break;
            }
        }
    });
    r
}
pub fn rt() -> tokio::runtime::Runtime {
    if env("RT").as_deref() == Some("multi") {
        tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .enable_all()
            .build()
            .unwrap()
    } else {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
    }
}
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
pub fn certs(p: &str) -> Vec<CertificateDer<'static>> {
    rustls_pemfile::certs(&mut &fs::read(p).unwrap()[..]).map(|c| c.unwrap()).collect()
}
pub fn key(p: &str) -> PrivateKeyDer<'static> {
    rustls_pemfile::private_key(&mut &fs::read(p).unwrap()[..]).unwrap().unwrap()
}
pub fn roots(d: &str) -> rustls::RootCertStore {
    let mut r = rustls::RootCertStore::empty();
    for c in certs(&format!("{d}/authority.pem")) {
        r.add(c).unwrap()
    }
    r
}
pub fn server_tls(d: &str, alpn: &[u8]) -> rustls::ServerConfig {
    let v = rustls::server::WebPkiClientVerifier::builder(roots(d).into()).build().unwrap();
    let mut c = rustls::ServerConfig::builder_with_protocol_versions(&[&rustls::version::TLS13])
        .with_client_cert_verifier(v)
        .with_single_cert(certs(&format!("{d}/server.pem")), key(&format!("{d}/server.key")))
        .unwrap();
    c.alpn_protocols = vec![alpn.to_vec()];
    c
}
pub fn client_tls(d: &str, alpn: &[u8]) -> rustls::ClientConfig {
    let mut c = rustls::ClientConfig::builder_with_protocol_versions(&[&rustls::version::TLS13])
        .with_root_certificates(roots(d))
        .with_client_auth_cert(certs(&format!("{d}/client.pem")), key(&format!("{d}/client.key")))
        .unwrap();
    c.alpn_protocols = vec![alpn.to_vec()];
    c
}

/// The client's side, one for every transport. Commands on stdin: rtt N | msg N | bulk BYTES | conn N full|resumed|early | new | stat
#[allow(async_fn_in_trait)]
pub trait Lane {
    async fn send(&mut self, b: &bytes::Bytes);
    async fn recv(&mut self) -> usize;
    fn done(&mut self);
}
#[allow(async_fn_in_trait)]
pub trait Link {
    type L: Lane;
    async fn open(&self) -> Self::L;
    fn kind(&self) -> &'static str;
    fn stat(&self) -> String {
        String::new()
    }
    fn close(&self);
}
async fn take<L: Lane>(l: &mut L, n: usize) {
    let mut g = 0;
    while g < n {
        let k = l.recv().await;
        assert!(k > 0, "ended");
        g += k
    }
}
async fn ask<L: Lane>(l: &mut L, n: usize) {
    let mut b = order(b'E', n as u64).to_vec();
    b.resize(9 + n, 0);
    l.send(&b.into()).await;
    take(l, n).await
}
pub async fn client<K: Link, F: std::future::Future<Output = K>>(dial: impl Fn(String) -> F) {
    let mut l = dial("full".into()).await;
    let mut s = l.open().await;
    ask(&mut s, 1).await;
    s.done();
    say("ready");
    let mut r = lines();
    let join = num("BUF", 0) as usize / 256; // BUF: bytes that the program itself joins before it writes
    while let Some(w) = r.recv().await {
        let n: u64 = w.get(1).map(|x| x.parse().unwrap()).unwrap_or(0);
        match &w[0][..] {
            "rtt" => {
                let mut s = l.open().await;
                s.send(&order(b'E', (n + n / 5) * 64).to_vec().into()).await;
                let m = bytes::Bytes::from(vec![0u8; 64]);
                let mut v = Vec::with_capacity(n as usize);
                for i in 0..n + n / 5 {
                    let t = Instant::now();
                    s.send(&m).await;
                    take(&mut s, 64).await;
                    if i >= n / 5 {
                        v.push(us(t))
                    }
                }
                s.done();
                say(&pct(v))
            }
            "msg" | "bulk" => {
                let (size, count) = if w[0] == "msg" { (256, n) } else { (65536, n / 65536) };
                let (size, count) = if size == 256 && join > 1 {
                    (256 * join, count / join as u64)
                } else {
                    (size, count)
                };
                let m = bytes::Bytes::from(vec![0u8; size]);
                let mut s = l.open().await;
                let t = Instant::now();
                s.send(&order(b'C', count * size as u64).to_vec().into()).await;
                for _ in 0..count {
                    s.send(&m).await
                }
                take(&mut s, 1).await;
                let e = t.elapsed().as_secs_f64();
                s.done();
                say(&if w[0] == "msg" {
                    format!("{:.1}", (count * size as u64 / 256) as f64 / e / 1e3)
                } else {
                    format!("{:.1}", (count * size as u64) as f64 / e / 1e6)
                })
            }
            "conn" => {
                let (mut v, mut h) = (vec![], vec![]);
                for i in 0..n + 10 {
                    let t = Instant::now();
                    let c = dial(w[2].clone()).await;
                    let hs = us(t);
                    let mut s = c.open().await;
                    ask(&mut s, 64).await;
                    let e = us(t);
                    if i >= 10 && c.kind() == w[2] {
                        v.push(e);
                        h.push(hs)
                    }
                    s.done();
                    c.close()
                }
                let k = v.len();
                say(&format!("{} {} {k}", pct(v), pct(h)))
            }
            "new" => {
                l.close();
                l = dial("full".into()).await;
                let mut s = l.open().await;
                ask(&mut s, 1).await;
                s.done();
                say("ok")
            }
            "stat" => say(&l.stat()),
            x => panic!("{x}?"),
        }
    }
}
pub fn udp(a: &str) -> std::net::UdpSocket {
    let s = socket2::Socket::new(socket2::Domain::IPV4, socket2::Type::DGRAM, None).unwrap();
    s.set_recv_buffer_size(4 << 20).unwrap();
    s.set_send_buffer_size(4 << 20).unwrap();
    s.set_nonblocking(true).unwrap();
    s.bind(&a.parse::<std::net::SocketAddr>().unwrap().into()).unwrap();
    s.into()
}
