using System.CommandLine;
using Chirps.Engine.Membership;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Quic;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Configuration;
using Chirps.Silo.Http;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;

namespace Chirps.Silo.Commands;

/// <summary>Runs one node until it is stopped. The node then leaves the mesh.</summary>
internal static partial class RunCommand
{
    /// <summary>The name of the command.</summary>
    public const string Name = "run";

    /// <summary>Exit code when the node cannot start because of its configuration or the machine.</summary>
    public const int ExitNotStarted = 2;

    /// <summary>The start of the line on standard output that reports, for scripts, that the node is up.</summary>
    public const string ReadyMark = "chirps ready:";

    public static Command Make()
    {
        var command = new Command(Name, "Run one node until Ctrl-C; it then leaves the mesh. Every configuration key is an option: --Chirps:Mesh:NodeId=node-1")
        {
            TreatUnmatchedTokensAsErrors = false,
        };
        var settings = CommandLineSettings.AddTo(command);
        command.SetAction((parsed, cancellationToken) => RunAsync(settings(parsed), cancellationToken, parsed.InvocationConfiguration.Error));
        return command;
    }

    public static async Task<int> RunAsync(string[] args, CancellationToken cancellationToken, TextWriter? error = null)
    {
        // Signals are handled only once this method has returned its task. Until then, SIGTERM would end a node that has joined without a leave.
        await Task.Yield();
        try
        {
            await using var app = SiloHost.Build(args);
            await StartAsync(app, cancellationToken);
            var node = app.Services.GetRequiredService<IMeshNode>();
            var self = node.Membership.Self;
            if (app.Services.GetRequiredService<PortClaims>().Notice is { } notice)
            {
                Console.WriteLine(notice);
            }

            Console.WriteLine(ReadyLine(app, self));
            ServiceManager.Ready($"node {self.Id} at {self.Address}");
            app.Lifetime.ApplicationStopping.Register(ServiceManager.Stopping);
            // The answer needs the thread of the membership and a free thread of the pool: what a node that hangs lacks.
            _ = ServiceManager.KeepAliveAsync(stopping => node.EvidenceAsync(self.Id, stopping), app.Lifetime.ApplicationStopping);
            await app.WaitForShutdownAsync(cancellationToken);
            return 0;
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // Stopped before it was ready: a normal shutdown too.
            return 0;
        }
        catch (Exception exception) when (Explain(exception) is { } message)
        {
            await (error ?? Console.Error).WriteLineAsync(message);
            return ExitNotStarted;
        }
    }

    /// <summary>Starts the node, Orleans and HTTP. If one of them fails, the others are stopped, and a node that has already joined leaves the mesh.</summary>
    private static async Task StartAsync(WebApplication app, CancellationToken cancellationToken)
    {
        var host = app.Services.GetRequiredService<MeshNodeHost>();
        try
        {
            // Before the silo, which would also start the node but logs a failure with stack traces.
            await using var canceling = cancellationToken.Register(host.CancelStart);
            var starting = Task.Run(() => _ = host.Node, cancellationToken);
            await WaitingServer.RunAsync(starting, app.Services);
            await starting;
            await app.StartAsync(cancellationToken);
        }
        catch
        {
            // The node may still be waiting for its certificate.
            host.CancelStart();

            // Stop the silo before its services are disposed, or it logs errors for each of them. It stops the node only if it had started it, and a silo
            // that was interrupted during its start may fail to stop. The node is stopped in any case: otherwise other members would declare it dead.
            try
            {
                await app.StopAsync(CancellationToken.None);
            }
            catch (Exception exception)
            {
                LogStopFailed(app.Logger, exception.Message);
            }

            await host.CloseAsync(CancellationToken.None);
            throw;
        }
    }

    private static string ReadyLine(WebApplication app, Member self)
    {
        var http = app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First();
        return $"{ReadyMark} node={self.Id} mesh={self.Address} http={http}";
    }

    /// <summary>Returns a message for errors that the user can fix; <see langword="null"/> for defects of the program.</summary>
    private static string? Explain(Exception exception) => exception switch
    {
        MeshConfigurationException configuration
            => string.Join(Environment.NewLine, configuration.Problems.Select(one => DisplayFormat.Line($"{one.Key}: {one.Problem}")).Prepend("The node cannot start:")),
        QuicUnavailableException unavailable => unavailable.Message,
        IOException { InnerException: Microsoft.AspNetCore.Connections.AddressInUseException } inUse => $"Chirps:Silo:HttpAddress: {inUse.Message} (another address: --http 127.0.0.1:8081)",
        IOException { InnerException: System.Net.Sockets.SocketException } noPort => noPort.Message,
        _ => exception.InnerException is { } inner ? Explain(inner) : null,
    };

    [LoggerMessage(5040, LogLevel.Warning, "The silo was stopped during its start and did not shut down cleanly: {Problem}")]
    private static partial void LogStopFailed(ILogger logger, string problem);
}
