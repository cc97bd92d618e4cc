namespace Chirps.Faults.Workloads;

/// <summary>Sends Control messages and requests to every member.</summary>
public sealed class MessageWorkload(Worker worker, IMesh mesh) : Workload(worker, mesh)
{
    protected override IAsyncDisposable[] Subscribe()
        => [Mesh.Subscribe("control", Recorder(Flow.Control)), Mesh.Respond<Note, Note>("request", AnswerAsync, new SubscribeOptions { Concurrency = 16 })];

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(
        SendAsync(Flow.Control, Peers, async note => OutcomeOf(await Mesh.SendToAsync(new NodeId(note.Key), note, MessageProfile.Control, "control"))),
        SendAsync(Flow.Request, Peers, RequestAsync));

    private async ValueTask<Note> AnswerAsync(Note note, MeshMessage<Note> message, CancellationToken cancellationToken)
    {
        await Recorder(Flow.Request)(note, message, cancellationToken);
        return note with { Key = Worker.Node };
    }

    private async Task<(Outcome, string)> RequestAsync(Note note)
    {
        try
        {
            var reply = await Mesh.RequestAsync<Note, Note>(new NodeId(note.Key), note, "request");
            return reply == note ? (Outcome.Confirmed, "") : (Outcome.Wrong, $"{reply}");
        }
        catch (MeshRequestException exception)
        {
            return (exception.MayHaveBeenHandled ? Outcome.Unknown : Outcome.Refused, exception.Message);
        }
    }
}
