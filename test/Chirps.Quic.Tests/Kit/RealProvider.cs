using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Chirps.Quic;
using Chirps.Tests.Quic;

namespace Chirps.Tests.Transport;

/// <summary>A provider with sockets and threads, on loopback and in real time.</summary>
internal sealed class RealProvider(TransportProvider provider) : IProviderUnderTest
{
    /// <summary>Polling interval for conditions without a callback, such as counters or emptied buffers.</summary>
    private static readonly TimeSpan _look = TimeSpan.FromMilliseconds(20);

    // One receives packets, the other accepts connections; neither ever responds.
    private readonly UdpClient _deaf = new(new IPEndPoint(IPAddress.Loopback, 0));
    private readonly TcpListener _silent = Listen();
    private volatile TaskCompletionSource _beat = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public IPEndPoint SilentAddress => provider == TransportProvider.Tcp || !Providers.HasQuic ? (IPEndPoint)_silent.LocalEndpoint : (IPEndPoint)_deaf.Client.LocalEndPoint!;

    public ITransportEndpoint Open(QuicEndpointOptions options, ITransportHandler handler)
        => QuicTransport.Open(options with { Provider = provider }, handler);

    public async Task Until(Func<bool> condition, string name)
    {
        var start = Stopwatch.GetTimestamp();
        while (true)
        {
            var beat = _beat.Task;
            if (condition())
            {
                return;
            }

            if (Stopwatch.GetElapsedTime(start) > Expect.WaitTimeout)
            {
                throw new TimeoutException($"Did not happen within {Expect.WaitTimeout.TotalSeconds} s: {name}.");
            }

            await beat.WaitAsync(_look).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public Task Together(params Action[] actions) => Task.WhenAll(actions.Select(Task.Run)).WaitAsync(Expect.WaitTimeout);

    public Task Dispose(ITransportEndpoint endpoint) => Task.Run(endpoint.Dispose).WaitAsync(Expect.WaitTimeout);

    public void Beat() => Interlocked.Exchange(ref _beat, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    public void Dispose()
    {
        _deaf.Dispose();
        _silent.Dispose();
    }

    private static TcpListener Listen()
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return listener;
    }
}
