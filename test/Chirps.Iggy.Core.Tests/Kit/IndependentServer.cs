using System.Diagnostics;
using System.Globalization;
using Chirps.Iggy.Client;
using Chirps.Tests.Quic;

namespace Chirps.Tests.Iggy.Client;

/// <summary>A process that runs the independent server of protocol 0.12 on a free port.</summary>
internal sealed class IndependentServer : IAsyncDisposable
{
    /// <summary>The server reports the port it was given. This launcher makes it select a free port and report that.</summary>
    private const string Launcher = """
        import asyncio, runpy, sys
        start = asyncio.start_server
        async def told(*args, **settings):
            server = await start(*args, **settings)
            print('port', server.sockets[0].getsockname()[1], flush=True)
            return server
        asyncio.start_server = told
        sys.argv = sys.argv[1:2] + ['0'] + sys.argv[2:]
        runpy.run_path(sys.argv[0], run_name='__main__')
        """;

    private readonly Process _process;

    private IndependentServer(Process process, int port)
    {
        _process = process;
        Port = port;
    }

    public int Port { get; }

    public IggyClientOptions Options => new() { Port = Port, Password = "iggy" };

    /// <param name="settings">Settings of the server, such as the newest version it accepts.</param>
    public static async Task<IndependentServer> StartAsync(params string[] settings)
    {
        var process = Process.Start(
            new ProcessStartInfo(IndependentServerFactAttribute.Python, ["-c", Launcher, IndependentServerFactAttribute.Script, .. settings]) { RedirectStandardOutput = true })!;
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        while (await process.StandardOutput.ReadLineAsync(timeout.Token) is { } line)
        {
            if (line.StartsWith("port ", StringComparison.Ordinal))
            {
                return new IndependentServer(process, int.Parse(line.AsSpan(5), CultureInfo.InvariantCulture));
            }
        }

        throw new InvalidOperationException("The server ended before it listened.");
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
    }
}
