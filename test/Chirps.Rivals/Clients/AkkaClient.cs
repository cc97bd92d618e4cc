using Akka.Actor;
using Chirps.Rivals.Workers;

namespace Chirps.Rivals.Clients;

/// <summary>Akka.Remote with its defaults: no TLS, and no acknowledgments.</summary>
internal sealed class AkkaClient(WorkerSettings settings, FlowControl flow) : IClient
{
    private ActorSystem _system = null!;
    private IActorRef _counts = null!;
    private IActorRef? _echo;
    private IActorRef? _receiver;

    public Task StartAsync()
    {
        _system = ActorSystem.Create("rivals", $"akka {{ loglevel = ERROR, actor.provider = remote, remote.dot-netty.tcp {{ hostname = 127.0.0.1, port = {settings.Ports[settings.Index]} }} }}");
        _counts = Spawn(Topics.Counts, (count, _) => flow.Confirm(count));
        Spawn(Topics.Echo, static (message, sender) => sender.Tell(message, ActorRefs.NoSender));
        Spawn(Topics.Direct, (message, sender) =>
        {
            if (flow.Receive(message) is { } count)
            {
                sender.Tell(count, ActorRefs.NoSender);
            }
        });
        return Task.CompletedTask;
    }

    public async ValueTask<byte[]> RequestAsync(byte[] payload)
    {
        _echo ??= await FindAsync(Topics.Echo);
        return await _echo.Ask<byte[]>(payload, WorkerProcess.Timeout);
    }

    public async ValueTask SendAsync(string topic, byte[] payload)
    {
        _receiver ??= await FindAsync(Topics.Direct);
        _receiver.Tell(payload, Bodies.IsMarked(payload) ? _counts : ActorRefs.NoSender);
    }

    private IActorRef Spawn(string name, Action<byte[], IActorRef> receive) => _system.ActorOf(Props.Create(() => new Handler(receive)), name);

    private Task<IActorRef> FindAsync(string name) => _system.ActorSelection($"akka.tcp://rivals@127.0.0.1:{settings.Ports[1]}/user/{name}").ResolveOne(WorkerProcess.Timeout);

    private sealed class Handler(Action<byte[], IActorRef> receive) : UntypedActor
    {
        protected override void OnReceive(object message) => receive((byte[])message, Sender);
    }
}
