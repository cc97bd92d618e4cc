using Chirps.Hosting;
using Chirps.Postgres;
using Chirps.Rivals.Workers;
using Microsoft.Extensions.Configuration;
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

    private int Seed => settings.Ports.Length - 1;

    public async Task StartAsync()
    {
        var port = settings.Ports[settings.Index];
        var configuration = new Dictionary<string, string?>
        {
            ["Chirps:Mesh:NodeId"] = $"n{settings.Index}",
            ["Chirps:Mesh:ListenAddress"] = $"127.0.0.1:{port}",
            ["Chirps:Mesh:DataDirectory"] = Path.Combine(settings.Directory, $"chirps-{port}"),
        };
        if (settings.Index != Seed)
        {
            configuration["Chirps:Mesh:Seeds:Nodes:0"] = $"127.0.0.1:{settings.Ports[Seed]}";
        }

        var builder = Host.CreateApplicationBuilder();
        if (settings.Variant.Split('-') is ["postgres", var schema])
        {
            (configuration["Chirps:Backends:Postgres:ConnectionString"], configuration["Chirps:Backends:Postgres:Schema"]) = (settings.Database, schema);
            builder.Services.AddChirpsPostgres();
        }
        else if (settings.Variant != "mesh")
        {
            configuration["Chirps:Backends:Iggy:Durability"] = settings.Variant;
        }

        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Configuration.AddInMemoryCollection(configuration);
        builder.Services.AddChirps(builder.Configuration);
        var host = builder.Build();
        await host.StartAsync();
        _mesh = host.Services.GetRequiredService<IMesh>();
        Subscribe();
        while (_mesh.Members.Count(static member => member.State == MemberState.Alive) < settings.Ports.Length)
        {
            await Task.Delay(100);
        }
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

        return Seed;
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
