// quinn server DIR ADDR | quinn client DIR ADDR [BIND]; MTU (largest UDP payload, 1452), CC=bbr, WIN, SND (bytes a sender may have waiting), RT=multi, BUF
use bytes::Bytes;
use peers::*;
use quinn::*;
use std::sync::Arc;
fn transport() -> Arc<TransportConfig> {
    let mut t = TransportConfig::default();
    let w = num("WIN", 16 << 20);
    t.stream_receive_window((w as u32).into())
        .receive_window((2 * w as u32).into())
        .send_window(num("SND", w))
        .max_concurrent_bidi_streams(1000u32.into())
        .keep_alive_interval(Some(std::time::Duration::from_secs(10)));
    if let Some(m) = env("MTU") {
        let mut d = MtuDiscoveryConfig::default();
        d.upper_bound(m.parse().unwrap());
        t.mtu_discovery_config(Some(d));
    }
    if env("CC").as_deref() == Some("bbr") {
        t.congestion_controller_factory(Arc::new(congestion::BbrConfig::default()));
    }
    t.into()
}
fn endpoint(a: &str, s: Option<ServerConfig>) -> Endpoint {
    let mut c = EndpointConfig::default();
    if let Some(m) = env("MTU") {
        c.max_udp_payload_size(m.parse::<u16>().unwrap().max(1472)).unwrap();
    }
    Endpoint::new(c, s, udp(a), Arc::new(TokioRuntime)).unwrap()
}
async fn serve(mut w: SendStream, mut r: RecvStream) -> Option<()> {
    let mut h = [0u8; 9];
    r.read_exact(&mut h).await.ok()?;
    let n = u64::from_le_bytes(h[1..].try_into().unwrap());
    let mut g = 0;
    if h[0] == b'E' {
        while n == 0 || g < n {
            let c = r.read_chunk(65536, true).await.ok()??;
            g += c.bytes.len() as u64;
            w.write_chunk(c.bytes).await.ok()?
        }
    } else {
        let mut b: [Bytes; 32] = Default::default();
        while g < n {
            let k = r.read_chunks(&mut b).await.ok()??;
            for x in &mut b[..k] {
                g += x.len() as u64;
                *x = Bytes::new()
            }
        }
        w.write_all(&[1]).await.ok()?
    }
    w.finish().ok()?;
    w.stopped().await.ok()?;
    Some(())
}
struct C(Connection, &'static str);
struct S(SendStream, RecvStream);
impl Lane for S {
    async fn send(&mut self, b: &Bytes) {
        self.0.write_chunk(b.clone()).await.unwrap()
    }
    async fn recv(&mut self) -> usize {
        self.1.read_chunk(65536, true).await.unwrap().map(|c| c.bytes.len()).unwrap_or(0)
    }
    fn done(&mut self) {
        let _ = self.0.finish();
    }
}
impl Link for C {
    type L = S;
    async fn open(&self) -> S {
        let (w, r) = self.0.open_bi().await.unwrap();
        S(w, r)
    }
    fn kind(&self) -> &'static str {
        self.1
    }
    fn stat(&self) -> String {
        let s = self.0.stats();
        format!(
            "mtu {} cwnd {} rtt {:?} lost {} sent {} io {}",
            s.path.current_mtu, s.path.cwnd, s.path.rtt, s.path.lost_packets, s.udp_tx.datagrams, s.udp_tx.ios
        )
    }
    fn close(&self) {
        self.0.close(0u32.into(), b"")
    }
}
fn main() {
    let a: Vec<String> = std::env::args().collect();
    rt().block_on(async {
        if a[1] == "server" {
            let mut t = server_tls(&a[2], b"chirps/1");
            t.max_early_data_size = u32::MAX;
            let mut c = ServerConfig::with_crypto(Arc::new(crypto::rustls::QuicServerConfig::try_from(t).unwrap()));
            c.transport_config(transport());
            let e = endpoint(&a[3], Some(c));
            say(&e.local_addr().unwrap().port().to_string());
            while let Some(i) = e.accept().await {
                tokio::spawn(async move {
                    let Ok(c) = i.accept() else { return };
                    let c = match c.into_0rtt() {
                        Ok((c, _)) => c,
                        Err(c) => match c.await {
                            Ok(c) => c,
                            Err(e) => {
                                eprintln!("{e}");
                                return;
                            }
                        },
                    };
                    while let Ok((w, r)) = c.accept_bi().await {
                        tokio::spawn(serve(w, r));
                    }
                });
            }
            return;
        }
        let e = endpoint(a.get(4).map(|s| &s[..]).unwrap_or("127.0.0.1:0"), None);
        let to = a[3].parse().unwrap();
        let cf = |early: bool| {
            let mut t = client_tls(&a[2], b"chirps/1");
            if early {
                t.enable_early_data = true
            } else {
                t.resumption = rustls::client::Resumption::disabled()
            }
            let mut c = ClientConfig::new(Arc::new(crypto::rustls::QuicClientConfig::try_from(t).unwrap()));
            c.transport_config(transport());
            c
        };
        let (full, early) = (cf(false), cf(true));
        client(|m| {
            let (e, c, early) = (e.clone(), if m == "full" { full.clone() } else { early.clone() }, m == "early");
            async move {
                let c = e.connect_with(c, to, "server").unwrap();
                if early {
                    match c.into_0rtt() {
                        Ok((c, _)) => C(c, "early"),
                        Err(c) => C(c.await.unwrap(), "full"),
                    }
                } else {
                    C(c.await.unwrap(), "full")
                }
            }
        })
        .await
    })
}
