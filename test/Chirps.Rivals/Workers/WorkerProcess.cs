using System.Globalization;
using System.Threading.Channels;
using Chirps.Rivals.Clients;

namespace Chirps.Rivals.Workers;

/// <summary>One process of one system. It answers each line of its input with one line, and exits when its input ends.</summary>
internal static class WorkerProcess
{
    /// <summary>Starts a line with a result. Other lines are the log of the system.</summary>
    public const string Result = "= ";

    /// <summary>Starts a line with an error.</summary>
    public const string Error = "! ";

    /// <summary>How long a workload waits for progress before it fails.</summary>
    public static TimeSpan Timeout { get; } = TimeSpan.FromSeconds(20);

    public static async Task<int> RunAsync(WorkerSettings settings)
    {
        var commands = ReadCommands();
        if (settings.System == "silo")
        {
            var silo = new StreamSilo();
            await silo.StartAsync(settings);
            return await AnswerAsync(commands, words => ExecuteAsync(words, silo));
        }

        if (settings.System == "hub")
        {
            var hub = new HubWorkloads(await HubInstance.StartAsync(settings), settings);
            return await AnswerAsync(commands, words => ExecuteAsync(words, hub));
        }

        using var flow = new FlowControl(settings.Index);
        IClient client = settings.System switch
        {
            "chirps" => new ChirpsClient(settings, flow),
            "nats" => new NatsClient(settings, flow),
            "grpc" => new GrpcClient(settings, flow),
            "proto" => new ProtoClient(settings, flow),
            "akka" => new AkkaClient(settings, flow),
            "wolverine" => new WolverineClient(settings),
            "sql" => new SqlClient(settings),
            "chirps-orders" => new ChirpsOrders(settings),
            "wolverine-orders" => new WolverineOrders(settings),
            "sql-orders" => new SqlOrders(settings),
            _ => throw new ArgumentException($"There is no system named {settings.System}.", nameof(settings)),
        };
        await client.StartAsync();
        var messages = new MessageWorkloads(client, flow);
        var durable = client is IDurableClient store ? new DurableWorkloads(store) : null;
        return await AnswerAsync(commands, words => ExecuteAsync(words, messages, durable));
    }

    private static async Task<int> AnswerAsync(ChannelReader<string[]> commands, Func<string[], Task<object>> execute)
    {
        Console.WriteLine($"{Result}ready");
        await foreach (var words in commands.ReadAllAsync())
        {
            try
            {
                Console.WriteLine($"{Result}{await execute(words)}");
            }
            catch (Exception error)
            {
                Console.WriteLine($"{Error}{error.GetType().Name}: {error.Message.ReplaceLineEndings(" ")}");
            }
        }

        return 0;
    }

    private static async Task<object> ExecuteAsync(string[] words, MessageWorkloads messages, DurableWorkloads? durable) => (words, durable) switch
    {
        (["request", var concurrency, var time], _) => await messages.RequestAsync(Number(concurrency), Seconds(time)),
        (["request-at", var rate, var time], _) => await messages.RequestAtRateAsync(Number(rate), Seconds(time)),
        (["size", var bytes], _) => Bodies.Resize(Number(bytes)),
        (["send", var topic, var time], _) => await messages.SendAsync(topic, Seconds(time)),
        (["longest", var time], _) => (await messages.LongestPublishAsync(Seconds(time))).TotalMilliseconds,
        (["create", var channel], { } store) => await store.CreateAsync(channel),
        (["publish", var channel, var concurrency, var time, var limit], { } store) => await store.PublishAsync(channel, Number(concurrency), Seconds(time), Number(limit)),
        (["consume", var channel, var stored, var time], { } store) => await store.ConsumeBacklogAsync(channel, Number(stored), Seconds(time)),
        (["follow", var channel], { } store) => await DoneAsync(store.FollowAsync(channel)),
        (["publish-slowly", var channel, var time], { } store) => await store.PublishSlowlyAsync(channel, Seconds(time), inTransaction: false),
        (["publish-slowly", var channel, var time, var pause], { } store) => await store.PublishSlowlyAsync(channel, Seconds(time), inTransaction: false, Number(pause)),
        (["commit-slowly", var channel, var time], { } store) => await store.PublishSlowlyAsync(channel, Seconds(time), inTransaction: true),
        (["drain", var channel, var stored], { } store) => await store.DrainAsync(channel, Number(stored)),
        (["await-handled", var count], { } store) => await store.AwaitHandledAsync(Number(count)),
        (["publish-until-stored", var channel, var time], { } store) => await store.PublishUntilStoredAsync(channel, Seconds(time)),
        (["delays"], { } store) => store.TakeDelays(),
        (["newest"], { } store) => store.Newest,
        _ => throw new NotSupportedException($"This system has no command '{string.Join(' ', words)}'."),
    };

    private static async Task<object> ExecuteAsync(string[] words, StreamSilo silo) => words switch
    {
        ["publish", var streams, var time] => await silo.PublishAsync(Number(streams), Seconds(time)),
        ["publish-slowly", var time] => await silo.PublishSlowlyAsync(Seconds(time)),
        ["activate", var streams] => await silo.ActivateAsync(Number(streams)),
        _ => throw new NotSupportedException($"A silo has no command '{string.Join(' ', words)}'."),
    };

    private static async Task<object> ExecuteAsync(string[] words, HubWorkloads hub) => words switch
    {
        ["join", var groups] => await hub.JoinAsync(Number(groups)),
        ["send", var concurrency, var time] => await hub.SendAsync(Number(concurrency), Seconds(time)),
        _ => throw new NotSupportedException($"A hub has no command '{string.Join(' ', words)}'."),
    };

    /// <summary>Reads on a separate thread, so that the process also exits while a command waits for a process that has ended.</summary>
    private static ChannelReader<string[]> ReadCommands()
    {
        var commands = Channel.CreateUnbounded<string[]>();
        new Thread(() =>
        {
            while (Console.ReadLine() is { } line)
            {
                commands.Writer.TryWrite(line.Split(' '));
            }

            Environment.Exit(0);
        })
        { IsBackground = true }.Start();
        return commands.Reader;
    }

    private static async Task<string> DoneAsync(Task work)
    {
        await work;
        return "done";
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static TimeSpan Seconds(string text) => TimeSpan.FromSeconds(double.Parse(text, CultureInfo.InvariantCulture));
}
