using Chirps.Hosting;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using StreamJsonRpc;

namespace Chirps.Tests.Documents;

/// <summary>The examples of docs/reference/streams.md.</summary>
internal static class StreamExample
{
    public static void Serve(string[] args)
    {
        // <sample>
        var builder = WebApplication.CreateBuilder(args);
        builder.Services.AddChirps(builder.Configuration);
        builder.Services.AddAuthentication().AddMesh();                    // the calling node is the user
        builder.Services.AddAuthorization();
        builder.WebHost.ListenOnMesh("api");
        var app = builder.Build();
        app.MapGet("/version", () => "1").RequireAuthorization(policy => policy.RequireUserName("node-1"));     // only node-1 may call it
        app.Run();
        // </sample>
    }

    public static void AddClient(IServiceCollection services)
    {
        // <sample>
        services.AddHttpClient("peers").UseMesh("api");
        // </sample>
    }

    public static async Task<string> CallAsync(IHttpClientFactory clients)
    {
        // <sample>
        using var http = clients.CreateClient("peers");                    // clients: an IHttpClientFactory
        var version = await http.GetStringAsync("http://node-2/version");
        // </sample>
        return version;
    }

    public static (GrpcChannel Channel, HubConnection Hub) Connect(IMesh mesh)
    {
        // <sample>
        var channel = GrpcChannel.ForAddress("http://node-2", new GrpcChannelOptions { HttpHandler = mesh.CreateHandler("api"), DisposeHttpClient = true });

        var hub = new HubConnectionBuilder()
            .WithUrl("http://node-2/chat", options =>
            {
                options.HttpMessageHandlerFactory = _ => mesh.CreateHandler("api");   // a new one each time: SignalR disposes of it with the connection
                options.Transports = Microsoft.AspNetCore.Http.Connections.HttpTransportType.ServerSentEvents;
            })
            .WithAutomaticReconnect()
            .Build();
        // </sample>
        return (channel, hub);
    }

    public static IDisposable AcceptFile(IMesh mesh, Stream file)
    {
        // <sample>
        var accepting = mesh.AcceptStreams("backup", async (stream, lost) =>
        {
            await stream.CopyToAsync(file, lost);
            await stream.WriteAsync(new byte[1], lost);              // confirms that the file is complete
        });
        // </sample>
        return accepting;
    }

    public static async Task SendFileAsync(IMesh mesh, Stream file, CancellationToken stop)
    {
        // <sample>
        await mesh.UseStreamAsync(new NodeId("node-2"), "backup", async stream =>
        {
            await file.CopyToAsync(stream, stop);
            stream.CompleteWrites();                                 // the other node reads to the end, and can still answer
            await stream.ReadExactlyAsync(new byte[1], stop);        // waits for the confirmation
        }, stop);
        // </sample>
    }

    public static IDisposable AcceptCalls(IMesh mesh, object service)
    {
        // <sample>
        var accepting = mesh.AcceptStreams("rpc", async (stream, lost) => await JsonRpc.Attach(stream, service).Completion);
        // </sample>
        return accepting;
    }

    public static async Task<int> CallMethodAsync(IMesh mesh)
    {
        // <sample>
        await using var stream = await mesh.OpenStreamAsync(new NodeId("node-2"), "rpc");
        var sum = await JsonRpc.Attach(stream).InvokeAsync<int>("Add", 2, 3);
        // </sample>
        return sum;
    }
}
