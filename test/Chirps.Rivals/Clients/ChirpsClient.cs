using Chirps.Hosting;
using Chirps.Postgres;
using Chirps.Rivals.Workers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Chirps.Rivals.Clients;

/// <summary><see cref="IMesh"/> with its defaults, and Control messages. The variant is <c>mesh</c>, <c>postgres-SCHEMA</c>, or the durability of the store, which the last worker hosts.</summary>
internal sealed class ChirpsClient(WorkerSettings settings, FlowControl flow) : IDurableClient
{
    private static readonly NodeId _sender = new("n0");
    private static readonly NodeId _receiver = new("n1");

    private readonly Queue<ValueTask<SendReceipt>> _sends = new();
    private readonly Queue<ValueTask<EmitReceipt>> _emits = new();
    private IMesh _mesh = null!;

    /// <summary>Returns when the node sees all workers. The last one is the seed.</summary>
    public static async Task<IServiceProvider> StartNodeAsync(WorkerSettings settings, Action<HostApplicationBuilder> configure)
    {
        var port = settings.Ports[settings.Index];
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Configuration["Chirps:Mesh:NodeId"] = $"n{settings.Index}";
        builder.Configuration["Chirps:Mesh:ListenAddress"] = $"127.0.0.1:{port}";
        builder.Configuration["Chirps:Mesh:DataDirectory"] = Path.Combine(settings.Directory, $"chirps-{port}");
        if (port != settings.Ports[^1])
        {
            builder.Configuration["Chirps:Mesh:Seeds:Nodes:0"] = $"127.0.0.1:{settings.Ports[^1]}";
        }

        configure(builder);
        builder.Services.AddChirps(builder.Configuration);
        var host = builder.Build();
        await host.StartAsync();
        var mesh = host.Services.GetRequiredService<IMesh>();
        while (mesh.Members.Count(static member => member.State == MemberState.Alive) < settings.Ports.Length)
        {
            await Task.Delay(100);
        }

        return host.Services;
    }

    public static void UsePostgres(HostApplicationBuilder builder, string database, string schema)
    {
        builder.Configuration["Chirps:Backends:Postgres:ConnectionString"] = database;
        builder.Configuration["Chirps:Backends:Postgres:Schema"] = schema;
        builder.Services.AddChirpsPostgres();
    }

    public async Task StartAsync()
    {
        var services = await StartNodeAsync(settings, builder =>
        {
            if (settings.Variant.Split('-') is ["postgres", var schema])
            {
                UsePostgres(builder, settings.Database, schema);
            }
            else if (settings.Variant != "mesh")
            {
                builder.Configuration["Chirps:Backends:Iggy:Durability"] = settings.Variant;
            }
        });
        _mesh = services.GetRequiredService<IMesh>();
        Subscribe();
    }

    public ValueTask<byte[]> RequestAsync(byte[] payload) => new(_mesh.RequestAsync<byte[], byte[]>(_receiver, payload, Topics.Echo));

    /// <summary>Every receipt is awaited, one window later.</summary>
    public async ValueTask SendAsync(string topic, byte[] payload)
    {
        if (topic == Topics.Direct)
        {
            if (_sends.Count == FlowControl.Window)
            {
                await _sends.Dequeue();
            }

#pragma warning disable CA2012 // awaited once, when it is taken from the queue
            _sends.Enqueue(_mesh.SendToAsync(_receiver, payload, MessageProfile.Control, topic));
        }
        else
        {
            if (_emits.Count == FlowControl.Window)
            {
                await _emits.Dequeue();
            }

            _emits.Enqueue(_mesh.EmitAsync(payload, MessageProfile.Control, topic));
#pragma warning restore CA2012
        }
    }

    public async ValueTask DrainAsync()
    {
        while (_sends.TryDequeue(out var send))
        {
            await send;
        }

        while (_emits.TryDequeue(out var emit))
        {
            await emit;
        }
    }

    /// <summary>Channels exist with their first message. The first message of all starts the store.</summary>
    public async Task<int> CreateAsync(string channel)
    {
        using var timeout = new CancellationTokenSource(WorkerProcess.Timeout);
        while ((await _mesh.PublishAsync("start", "start")).Outcome != SendOutcome.Persisted)
        {
            await Task.Delay(100, timeout.Token);
        }

        return settings.Ports.Length - 1;
    }

    public async ValueTask PublishAsync(string channel, byte[] payload)
    {
        var receipt = await _mesh.PublishAsync(channel, payload);
        if (receipt.Outcome != SendOutcome.Persisted)
        {
            throw new IOException($"The message was not stored: {receipt.Outcome} {receipt.Reason}");
        }
    }

    public async ValueTask CommitAsync(string channel, byte[] payload)
    {
        await using var connection = new NpgsqlConnection(settings.Database);
        await connection.OpenAsync();
        await using var transaction = await connection.BeginTransactionAsync();
        await _mesh.PublishAsync(transaction, channel, payload);
        await transaction.CommitAsync();
    }

    public Task<Func<Task>> ConsumeAsync(string channel, string group, Action<byte[]> handler)
    {
        var consumer = _mesh.Consume<byte[]>(channel, group, (message, _, _) =>
        {
            handler(message);
            return default;
        });
        return Task.FromResult<Func<Task>>(() => consumer.DisposeAsync().AsTask());
    }

    private void Subscribe()
    {
        if (settings.Index == 0)
        {
            _mesh.Subscribe<byte[]>(Topics.Counts, (count, _, _) =>
            {
                flow.Confirm(count);
                return default;
            });
        }
        else if (settings.Index == 1)
        {
            _mesh.Respond<byte[], byte[]>(Topics.Echo, static (request, _, _) => ValueTask.FromResult(request));
        }

        foreach (var topic in Topics.CountedBy(settings.Index))
        {
            _mesh.Subscribe<byte[]>(topic, (message, details, stop) =>
            {
                if (flow.Receive(message) is { } count)
                {
                    _ = _mesh.SendToAsync(_sender, count, MessageProfile.Control, Topics.Counts, cancellationToken: stop).AsTask();
                }

                return default;
            });
        }
    }
}
