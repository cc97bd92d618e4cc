using System.Buffers;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Chirps.Rivals.Workers;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Rivals.Clients;

/// <summary>gRPC with TLS: unary calls, and one duplex stream for one-way messages. Worker 1 is the server.</summary>
internal sealed class GrpcClient(WorkerSettings settings, FlowControl flow) : IClient, IServiceMethodProvider<GrpcClient>
{
    private static readonly Marshaller<byte[]> _bytes = Marshallers.Create(Write, static context => context.PayloadAsReadOnlySequence().ToArray());
    private static readonly Method<byte[], byte[]> _echo = new(MethodType.Unary, "rivals", Topics.Echo, _bytes, _bytes);
    private static readonly Method<byte[], byte[]> _direct = new(MethodType.DuplexStreaming, "rivals", Topics.Direct, _bytes, _bytes);
    private static readonly WriteOptions _buffered = new(WriteFlags.BufferHint);

    private CallInvoker _calls = null!;
    private IClientStreamWriter<byte[]>? _stream;

    public async Task StartAsync()
    {
        var certificate = X509Certificate2.CreateFromPemFile(Path.Combine(settings.Directory, "tls.crt"), Path.Combine(settings.Directory, "tls.key"));
        if (settings.Index == 0)
        {
            var handler = new SocketsHttpHandler { UseProxy = false, SslOptions = { RemoteCertificateValidationCallback = (_, presented, _, _) => certificate.Equals(presented) } };
            _calls = GrpcChannel.ForAddress($"https://127.0.0.1:{settings.Ports[1]}", new GrpcChannelOptions { HttpHandler = handler }).CreateCallInvoker();
            return;
        }

        var builder = WebApplication.CreateBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, settings.Ports[1], listener => listener.UseHttps(certificate).Protocols = HttpProtocols.Http2));
        builder.Services.AddGrpc();
        builder.Services.AddSingleton(this).AddSingleton<IServiceMethodProvider<GrpcClient>>(this);
        var app = builder.Build();
        app.MapGrpcService<GrpcClient>();
        await app.StartAsync();
    }

    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<GrpcClient> context)
    {
        context.AddUnaryMethod(_echo, [], static (_, request, _) => Task.FromResult(request));
        context.AddDuplexStreamingMethod(_direct, [], async (_, messages, counts, _) =>
        {
            while (await messages.MoveNext())
            {
                if (flow.Receive(messages.Current) is { } count)
                {
                    await counts.WriteAsync(count);
                }
            }
        });
    }

    public ValueTask<byte[]> RequestAsync(byte[] payload) => new(_calls.AsyncUnaryCall(_echo, null, default, payload).ResponseAsync);

    public ValueTask SendAsync(string topic, byte[] payload)
    {
        _stream ??= OpenStream();
        _stream.WriteOptions = Bodies.IsMarked(payload) ? WriteOptions.Default : _buffered;
        return new(_stream.WriteAsync(payload));
    }

    private static void Write(byte[] bytes, SerializationContext context)
    {
        context.SetPayloadLength(bytes.Length);
        context.GetBufferWriter().Write(bytes);
        context.Complete();
    }

    private IClientStreamWriter<byte[]> OpenStream()
    {
        var call = _calls.AsyncDuplexStreamingCall(_direct, null, default);
        _ = Task.Run(async () =>
        {
            while (await call.ResponseStream.MoveNext())
            {
                flow.Confirm(call.ResponseStream.Current);
            }
        });
        return call.RequestStream;
    }
}
