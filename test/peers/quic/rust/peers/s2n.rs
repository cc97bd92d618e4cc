// s2n server DIR ADDR | s2n client DIR ADDR [BIND]; MTU (largest UDP payload, 1472), CC=bbr, WIN, SND (bytes a sender may have waiting), RT=multi, BUF
use bytes::Bytes;
use peers::*;
use s2n_quic::{
    client::Connect,
    provider::{
        congestion_controller::{Bbr, Cubic},
        io::tokio as io,
        limits::Limits,
        tls::default as tls,
    },
    stream::BidirectionalStream,
    *,
};
use std::{fs, time::Duration};
struct Any;
impl s2n_tls::callbacks::VerifyHostNameCallback for Any {
    fn verify_host_name(&self, _: &str) -> bool {
        true
    }
}
fn limits() -> Limits {
    let w = num("WIN", 16 << 20);
    Limits::new()
        .with_data_window(2 * w)
        .unwrap()
        .with_bidirectional_local_data_window(w)
        .unwrap()
        .with_bidirectional_remote_data_window(w)
        .unwrap()
        .with_max_send_buffer_size(num("SND", 4 << 20) as u32)
        .unwrap()
        .with_max_keep_alive_period(Duration::from_secs(10))
        .unwrap()
}
fn net(a: &str) -> io::Provider {
    let mut b = io::Builder::default()
        .with_receive_address(a.parse().unwrap())
        .unwrap()
        .with_recv_buffer_size(4 << 20)
        .unwrap()
        .with_send_buffer_size(4 << 20)
        .unwrap();
    if let Some(m) = env("MTU") {
        b = b.with_max_mtu(m.parse::<u16>().unwrap() + 28).unwrap()
    }
    b.build().unwrap()
}
fn pem(d: &str, f: &str) -> String {
    fs::read_to_string(format!("{d}/{f}")).unwrap()
}
async fn serve(s: BidirectionalStream) -> Option<()> {
    let (mut r, mut w) = s.split();
    let mut h = vec![];
    let mut rest = Bytes::new();
    while h.len() < 9 {
        let mut b = r.receive().await.ok()??;
        let k = b.len().min(9 - h.len());
        h.extend_from_slice(&b.split_to(k));
        rest = b
    }
    let n = u64::from_le_bytes(h[1..].try_into().unwrap());
    let mut g = rest.len() as u64;
    if h[0] == b'E' {
        if !rest.is_empty() {
            w.send(rest).await.ok()?
        }
        while n == 0 || g < n {
            let b = r.receive().await.ok()??;
            g += b.len() as u64;
            w.send(b).await.ok()?
        }
    } else {
        let mut b: [Bytes; 32] = Default::default();
        while g < n {
            let (k, _) = r.receive_vectored(&mut b).await.ok()?;
            if k == 0 {
                return None;
            }
            for x in &mut b[..k] {
                g += x.len() as u64;
                *x = Bytes::new()
            }
        }
        w.send(Bytes::from_static(&[1])).await.ok()?
    }
    w.finish().ok()?;
    Some(())
}
struct C(std::cell::RefCell<Connection>);
struct S(BidirectionalStream);
impl Lane for S {
    async fn send(&mut self, b: &Bytes) {
        self.0.send(b.clone()).await.unwrap()
    }
    async fn recv(&mut self) -> usize {
        self.0.receive().await.unwrap().map(|c| c.len()).unwrap_or(0)
    }
    fn done(&mut self) {
        let _ = self.0.finish();
    }
}
impl Link for C {
    type L = S;
    #[allow(clippy::await_holding_refcell_ref)]
    async fn open(&self) -> S {
        S(self.0.borrow_mut().open_bidirectional_stream().await.unwrap())
    }
    fn kind(&self) -> &'static str {
        "full"
    }
    fn close(&self) {
        self.0.borrow().close(0u32.into())
    }
}
fn main() {
    let a: Vec<String> = std::env::args().collect();
    let bbr = env("CC").as_deref() == Some("bbr");
    let d = a[2].clone();
    rt().block_on(async {
        if a[1] == "server" {
            let t = tls::Server::builder()
                .with_empty_trust_store()
                .unwrap()
                .with_application_protocols(["chirps/1"])
                .unwrap()
                .with_certificate(pem(&d, "server.pem"), pem(&d, "server.key"))
                .unwrap()
                .with_trusted_certificate(pem(&d, "authority.pem"))
                .unwrap()
                .with_client_authentication()
                .unwrap()
                .with_verify_client_certificate_handler(Any)
                .unwrap()
                .build()
                .unwrap();
            let b = Server::builder()
                .with_io(net(&a[3]))
                .unwrap()
                .with_tls(t)
                .unwrap()
                .with_limits(limits())
                .unwrap();
            let mut s = if bbr {
                b.with_congestion_controller(Bbr::default()).unwrap().start().unwrap()
            } else {
                b.with_congestion_controller(Cubic::default()).unwrap().start().unwrap()
            };
            say(&s.local_addr().unwrap().port().to_string());
            while let Some(mut c) = s.accept().await {
                tokio::spawn(async move {
                    while let Ok(Some(s)) = c.accept_bidirectional_stream().await {
                        tokio::spawn(serve(s));
                    }
                });
            }
            return;
        }
        let t = tls::Client::builder()
            .with_empty_trust_store()
            .unwrap()
            .with_application_protocols(["chirps/1"])
            .unwrap()
            .with_certificate(pem(&d, "authority.pem"))
            .unwrap()
            .with_client_identity(pem(&d, "client.pem"), pem(&d, "client.key"))
            .unwrap()
            .build()
            .unwrap();
        let b = Client::builder()
            .with_io(net(a.get(4).map(|s| &s[..]).unwrap_or("127.0.0.1:0")))
            .unwrap()
            .with_tls(t)
            .unwrap()
            .with_limits(limits())
            .unwrap();
        let c = if bbr {
            b.with_congestion_controller(Bbr::default()).unwrap().start().unwrap()
        } else {
            b.with_congestion_controller(Cubic::default()).unwrap().start().unwrap()
        };
        let to: std::net::SocketAddr = a[3].parse().unwrap();
        client(|_| {
            let c = c.clone();
            async move { C(c.connect(Connect::new(to).with_server_name("server")).await.unwrap().into()) }
        })
        .await
    })
}
