// tls server DIR ADDR | tls client DIR ADDR: rustls over TCP, blocking sockets, one thread a connection; BUF
use bytes::Bytes;
use peers::*;
use rustls::*;
use std::{
    cell::RefCell,
    io::{Read, Write},
    net::*,
    rc::Rc,
    sync::Arc,
};
fn serve(s: TcpStream, c: Arc<ServerConfig>) -> Option<()> {
    s.set_nodelay(true).unwrap();
    let mut s = StreamOwned::new(ServerConnection::new(c).unwrap(), s);
    let mut b = vec![0u8; 65536];
    loop {
        let mut h = [0u8; 9];
        s.read_exact(&mut h).ok()?;
        let n = u64::from_le_bytes(h[1..].try_into().unwrap());
        let mut g = 0;
        while n == 0 || g < n {
            let k = s.read(&mut b).ok()?;
            if k == 0 {
                return None;
            }
            g += k as u64;
            if h[0] == b'E' {
                s.write_all(&b[..k]).ok()?
            }
        }
        if h[0] != b'E' {
            s.write_all(&[1]).ok()?
        }
    }
}
type T = StreamOwned<ClientConnection, TcpStream>;
struct C(Rc<RefCell<T>>);
struct S(Rc<RefCell<T>>, Vec<u8>);
impl Lane for S {
    async fn send(&mut self, b: &Bytes) {
        self.0.borrow_mut().write_all(b).unwrap()
    }
    async fn recv(&mut self) -> usize {
        self.0.borrow_mut().read(&mut self.1).unwrap()
    }
    fn done(&mut self) {}
}
impl Link for C {
    type L = S;
    async fn open(&self) -> S {
        S(self.0.clone(), vec![0; 65536])
    }
    fn kind(&self) -> &'static str {
        if self.0.borrow().conn.handshake_kind() == Some(HandshakeKind::Resumed) {
            "resumed"
        } else {
            "full"
        }
    }
    fn close(&self) {
        let _ = self.0.borrow().sock.shutdown(Shutdown::Both);
    }
}
fn main() {
    let a: Vec<String> = std::env::args().collect();
    if a[1] == "server" {
        let l = TcpListener::bind(&a[3]).unwrap();
        let c = Arc::new(server_tls(&a[2], b"chirps/1"));
        say(&l.local_addr().unwrap().port().to_string());
        for s in l.incoming() {
            let (s, c) = (s.unwrap(), c.clone());
            std::thread::spawn(move || serve(s, c));
        }
        return;
    }
    let more = Arc::new(client_tls(&a[2], b"chirps/1"));
    let mut f = client_tls(&a[2], b"chirps/1");
    f.resumption = client::Resumption::disabled();
    let full = Arc::new(f);
    rt().block_on(client(|m| {
        let s = TcpStream::connect(&a[3]).unwrap();
        s.set_nodelay(true).unwrap();
        let mut s = StreamOwned::new(
            ClientConnection::new(if m == "full" { full.clone() } else { more.clone() }, "server".try_into().unwrap()).unwrap(),
            s,
        );
        while s.conn.is_handshaking() {
            s.conn.complete_io(&mut s.sock).unwrap();
        }
        async move { C(Rc::new(RefCell::new(s))) }
    }))
}
