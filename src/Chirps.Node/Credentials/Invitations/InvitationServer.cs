using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Credentials;

/// <summary>
/// Serves nodes that have no certificate yet, on the TCP port of the mesh.
/// Nothing else is reachable there without a certificate: such a connection never reaches the transport, and ends after its one answer.
/// </summary>
internal sealed partial class InvitationServer : IDisposable
{
    /// <summary>The maximum number of concurrent connections, in total and per source: anyone can open them.</summary>
    private const int OpenMax = 64;

    /// <inheritdoc cref="OpenMax" />
    private const int OpenPerSourceMax = 8;

    private const int Backlog = 64;

    private static readonly TimeSpan _listenPause = TimeSpan.FromSeconds(1);

    private readonly CertificateIssuer _issuer;
    private readonly Func<TlsMaterial> _material;
    private readonly ITransportEndpoint? _transport;
    private readonly MeshMetrics _metrics;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();
    private readonly Dictionary<IPAddress, int> _open = [];
    private volatile Socket? _listener;

    /// <summary>Starts serving.</summary>
    /// <param name="issuer">Decides about requests.</param>
    /// <param name="material">Returns the node's certificate.</param>
    /// <param name="transport">The transport, if the TCP port of the mesh is its own; otherwise <see langword="null"/>.</param>
    /// <param name="mesh">The address of the mesh.</param>
    /// <param name="metrics">Counts connections that are refused without being read.</param>
    /// <param name="logger">Receives failures.</param>
    public InvitationServer(CertificateIssuer issuer, Func<TlsMaterial> material, ITransportEndpoint? transport, IPEndPoint mesh, MeshMetrics metrics, ILogger logger)
    {
        (_issuer, _material, _transport, _metrics, _logger) = (issuer, material, transport, metrics, logger);
        if (TryShare())
        {
            return;
        }

        _ = LoopGuard.RunAsync("Accepting new nodes", stopping => transport is null ? AcceptAsync(mesh, stopping) : ShareLaterAsync(mesh, stopping), logger, TimeProvider.System, _stopping.Token);
    }

    public void Dispose()
    {
        _transport?.TryShareTcpPort(InvitationProtocol.Preamble[0], null);
        _stopping.Cancel();
        _listener?.Dispose();
    }

    private bool TryShare() => _transport?.TryShareTcpPort(InvitationProtocol.Preamble[0], Take) == true;

    /// <summary>The transport takes its port as soon as that is free. A listener of this class would compete with it.</summary>
    private Task ShareLaterAsync(IPEndPoint mesh, CancellationToken stopping) => WaitForPortAsync(mesh, () => TryShare() ? null : "the port is in use", stopping);

    private async Task AcceptAsync(IPEndPoint mesh, CancellationToken stopping)
    {
        await WaitForPortAsync(mesh, () => TryListen(mesh), stopping).ConfigureAwait(false);
        using var listener = _listener!;
        while (!stopping.IsCancellationRequested)
        {
            Take(await listener.AcceptAsync(stopping).ConfigureAwait(false));
        }
    }

    /// <summary>Repeats an attempt to get the port until it returns no problem. Logs only the first one.</summary>
    private async Task WaitForPortAsync(IPEndPoint mesh, Func<string?> attempt, CancellationToken stopping)
    {
        var problem = attempt();
        if (problem is not null)
        {
            LogNoPort(mesh.ToString(), problem);
        }

        while (problem is not null)
        {
            await Task.Delay(_listenPause, stopping).ConfigureAwait(false);
            problem = attempt();
        }
    }

    /// <returns>The problem; <see langword="null"/> if <see cref="_listener"/> listens.</returns>
    private string? TryListen(IPEndPoint mesh)
    {
        var listener = new Socket(mesh.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (mesh.Address.Equals(IPAddress.IPv6Any))
            {
                listener.DualMode = true;
            }

            listener.Bind(mesh);
            listener.Listen(Backlog);
            _listener = listener;
            return null;
        }
        catch (SocketException exception)
        {
            listener.Dispose();
            return exception.Message;
        }
    }

    private void Take(Socket socket)
    {
        if (socket.RemoteEndPoint is not IPEndPoint remote)
        {
            socket.Dispose(); // the connection is already closed
            return;
        }

        var address = remote.Address.IsIPv4MappedToIPv6 ? remote.Address.MapToIPv4() : remote.Address;
        var source = SourceOf(address);
        if (!TryEnter(source))
        {
            socket.Dispose();
            _metrics.CertificateAsked(CertificateRefusal.Overloaded);
            return;
        }

        _ = Task.Run(async () =>
        {
            using var owned = socket;
            try
            {
                await ServeAsync(socket, address.ToString()).ConfigureAwait(false);
            }
            catch (Exception exception) when (exception is IOException or SocketException or AuthenticationException
                or OperationCanceledException or ObjectDisposedException or TlsMaterialException or AuthorityException)
            {
                LogBroken(address.ToString(), exception.Message);
            }
            finally
            {
                Leave(source);
            }
        });
    }

    private async Task ServeAsync(Socket socket, string address)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        limit.CancelAfter(InvitationProtocol.Timeout);
        using var plain = new NetworkStream(socket);
        var preamble = new byte[InvitationProtocol.Preamble.Length];
        await plain.ReadExactlyAsync(preamble, limit.Token).ConfigureAwait(false);
        if (!InvitationProtocol.Preamble.SequenceEqual(preamble))
        {
            return;
        }

        var material = _material();
        await InvitationProtocol.WriteAsync(plain, InvitationProtocol.Encode(InvitationProtocol.Prove(_issuer.Authority, material.CertificatePem)), limit.Token).ConfigureAwait(false);
        using var secured = new SslStream(plain);
        await secured.AuthenticateAsServerAsync(StreamTls.ForNewcomers(material), limit.Token).WithReasonAsync().ConfigureAwait(false);
        var request = InvitationProtocol.Decode<CertificateRequestMessage>(await InvitationProtocol.ReadAsync(secured, limit.Token).ConfigureAwait(false));
        await InvitationProtocol.WriteAsync(secured, InvitationProtocol.Encode(_issuer.Invite(request, address)), limit.Token).ConfigureAwait(false);
        await secured.ShutdownAsync().ConfigureAwait(false);
    }

    /// <summary>Returns the source to which a limit applies. One machine can have any number of IPv6 addresses, but only one network of 64 bits.</summary>
    private static IPAddress SourceOf(IPAddress address)
        => address.AddressFamily == AddressFamily.InterNetworkV6 ? new IPAddress([.. address.GetAddressBytes().AsSpan(0, 8), .. new byte[8]]) : address;

    private bool TryEnter(IPAddress address)
    {
        lock (_lock)
        {
            var own = _open.GetValueOrDefault(address);
            if (own >= OpenPerSourceMax || _open.Values.Sum() >= OpenMax)
            {
                return false;
            }

            _open[address] = own + 1;
            return true;
        }
    }

    private void Leave(IPAddress address)
    {
        lock (_lock)
        {
            if (--_open[address] == 0)
            {
                _open.Remove(address);
            }
        }
    }

    [LoggerMessage(2314, LogLevel.Error, "This node cannot accept invitations: it cannot listen on {Address} for TCP: {Problem}")]
    private partial void LogNoPort(string address, string problem);

    [LoggerMessage(2315, LogLevel.Debug, "{Address} asked for a certificate, and the connection ended: {Problem}")]
    private partial void LogBroken(string address, string problem);
}
