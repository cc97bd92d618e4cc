using System.Globalization;
using System.Net;
using Chirps.Benchmarks.Loopback;
using Chirps.Benchmarks.Transport;
using Chirps.Hosting;
using Greetings;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Benchmarks.Streams;

/// <summary>Runs the second process of <see cref="StreamsBench"/>: a web server that is called over the mesh, and over TCP with TLS.</summary>
internal static class StreamsNode
{
    public const string Topic = "pings";

    /// <param name="directory">The folder with the certificates.</param>
    /// <param name="name">The name of the node.</param>
    /// <param name="seed">The address of another node; empty for none.</param>
    /// <param name="addresses">The listening and the advertised address, if they are fixed.</param>
    public static async Task<int> RunAsync(string directory, string name, string seed, params string[] addresses)
    {
        var options = BenchSilo.Options(directory, name, seed.Length == 0 ? [] : [seed]);
        if (addresses is [var listen, var advertised])
        {
            (options.Mesh.ListenAddress, options.Mesh.AdvertiseAddress) = (listen, advertised);
        }

        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddGrpc();
        builder.Services.AddChirps(options);
        builder.WebHost.UseKestrelHttpsConfiguration().ListenOnMesh("api").ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = null;
            kestrel.Listen(IPAddress.Loopback, 0, listen => listen.UseHttps(https =>
            {
                https.ServerCertificate = Certificates.LoadCertificate(directory, Certificates.Server);
                https.ClientCertificateMode = ClientCertificateMode.RequireCertificate;
                https.AllowAnyClientCertificate();
            }));
        });
        await using var app = builder.Build();
        var piece = new byte[64 * 1024];
        app.MapGet("/version", static () => "1");
        app.MapGet("/bytes/{count:long}", async (long count, HttpResponse response) =>
        {
            response.ContentLength = count;
            for (; count > 0; count -= piece.Length)
            {
                await response.Body.WriteAsync(piece.AsMemory(0, (int)Math.Min(count, piece.Length)));
            }
        });
        app.MapPost("/bytes", static async (HttpRequest request) => await CountAsync(request.Body));
        app.MapGrpcService<Greeting>();
        await app.StartAsync();
        var mesh = app.Services.GetRequiredService<IMesh>();
        using var pings = mesh.Subscribe<byte[]>(Topic, static (_, _, _) => default);
        using var sink = mesh.AcceptStreams("sink", static async (stream, lost) => await stream.WriteAsync(BitConverter.GetBytes(await CountAsync(stream)), lost));
        using var echo = mesh.AcceptStreams("echo", static (stream, lost) => stream.CopyToAsync(stream, lost));
        using var source = mesh.AcceptStreams("source", async (stream, lost) =>
        {
            while (!lost.IsCancellationRequested)
            {
                await stream.WriteAsync(piece, lost);
            }
        });
        var address = new Uri(app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.First());
        await ChildProcess.ServeAsync($"{mesh.Self.Address} {address.Port}", static _ => Task.FromResult(Environment.CpuUsage.TotalTime.TotalMilliseconds.ToString(CultureInfo.InvariantCulture)));
        return 0;
    }

    private static async Task<long> CountAsync(Stream stream)
    {
        var buffer = new byte[64 * 1024];
        long count = 0;
        for (int read; (read = await stream.ReadAsync(buffer)) > 0; count += read)
        {
        }

        return count;
    }

    private sealed class Greeting : Greeter.GreeterBase
    {
        public override Task<Greetings.Greeting> Greet(Greetings.Greeting request, ServerCallContext context) => Task.FromResult(request);
    }
}
