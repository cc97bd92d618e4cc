using System.Text.Json.Serialization;
using Chirps.Hosting;
using Chirps.Node;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;

namespace RaftKv.Http;

/// <summary>One process of the store: a mesh node without Orleans, the Raft groups, and HTTP on loopback for clients.</summary>
internal static class KvHost
{
    /// <summary>The start of the line that a node prints when it is ready. Its name and addresses follow.</summary>
    public const string ReadyMark = "chirps ready:";

    /// <summary>Exit code when the node could not start.</summary>
    public const int ExitNotStarted = 2;

    /// <summary>Exit code when the disk failed. The stored data is intact, and the process can be restarted once there is space.</summary>
    public const int ExitDiskFailed = 3;

    /// <summary>Runs until it is stopped, or until the disk fails.</summary>
    /// <param name="args">Configuration: <c>--Chirps:…</c> for the mesh, <c>--RaftKv:…</c> for <see cref="KvHostOptions"/>.</param>
    /// <param name="cancellationToken">Stops the process.</param>
    public static async Task<int> RunAsync(string[] args, CancellationToken cancellationToken)
    {
        try
        {
            await using var app = Build(args, out var options);
            await app.StartAsync(cancellationToken);
            var self = app.Services.GetRequiredService<IMeshNode>().Membership.Self;
            var http = app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First();
            Console.WriteLine($"{ReadyMark} node={self.Id} mesh={self.Address} http={http}");
            if (options.EndWithInput)
            {
                _ = EndWithInputAsync(app.Lifetime);
            }

            var failure = app.Services.GetRequiredService<RaftService>().Node.Failure;
            var stopped = app.WaitForShutdownAsync(cancellationToken);
            if (await Task.WhenAny(failure, stopped) == stopped)
            {
                await stopped;
                return 0;
            }

            await Console.Error.WriteLineAsync($"The disk failed, so this node stops: {(await failure).Message}", CancellationToken.None);
            await app.StopAsync(CancellationToken.None);
            return ExitDiskFailed;
        }
        catch (Exception exception) when (Explain(exception) is { } message)
        {
            await Console.Error.WriteLineAsync(message, CancellationToken.None);
            return ExitNotStarted;
        }
    }

    /// <summary>Builds the application without starting it.</summary>
    /// <exception cref="MeshConfigurationException">The configuration is invalid.</exception>
    public static WebApplication Build(string[] args, out KvHostOptions options)
    {
        var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { ContentRootPath = AppContext.BaseDirectory });
        builder.Configuration.Sources.Clear();
        builder.Configuration.AddCommandLine(args);
        options = new KvHostOptions();
        OptionsReader.Read(builder.Configuration.GetSection("RaftKv"), options, KvHostOptions.Problems);
        var mesh = OptionsReader.Read(builder.Configuration);
        mesh.Backends.Iggy.Host = false; // no durable messages: the groups have their own logs
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.WebHost.UseUrls($"http://{options.Http}");
        builder.Services.ConfigureHttpJsonOptions(json => json.SerializerOptions.Converters.Add(new JsonStringEnumConverter()));
        builder.Services.AddChirps(mesh);
        builder.Services.AddSingleton(options);
        builder.Services.AddSingleton<RaftService>();
        builder.Services.AddSingleton<IHostedService>(services => services.GetRequiredService<RaftService>());
        var app = builder.Build();
        app.MapKv();
        return app;
    }

    /// <summary>Returns a message for errors that the user can fix; <see langword="null"/> for defects of the program.</summary>
    private static string? Explain(Exception exception) => exception switch
    {
        MeshConfigurationException configuration => configuration.Message,
        InvalidDataException damaged => $"The data of this node is damaged: {damaged.Message}",
        IOException or UnauthorizedAccessException => $"The node cannot start: {exception.Message}",
        _ => null,
    };

    private static async Task EndWithInputAsync(IHostApplicationLifetime lifetime)
    {
        await Task.Run(() => Console.OpenStandardInput().CopyTo(Stream.Null));
        lifetime.StopApplication();
    }
}
