using Chirps.SignalR.Local;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace Chirps.SignalR.Remote;

/// <summary>Handles the frames of other instances, one at a time. Each takes effect at once, and only its reply waits.</summary>
internal sealed class FrameReceiver(NodeId self, LocalClients clients, ClientResults results, FrameSender sender, RemoteCalls calls, BackplaneLog log)
{
    private bool _hasLoggedUnreadable;

    public void Receive(MeshMessage<byte[]> message)
    {
        if (message.From == self)
        {
            return; // the clients of this instance got it directly
        }

        if (FrameCodec.Read(message.Value) is { } frame)
        {
            Handle(frame, message.From, message.IsBroadcast);
        }
        else if (!_hasLoggedUnreadable)
        {
            _hasLoggedUnreadable = true;
            log.LogUnreadable(message.From, message.Topic);
        }
    }

    private void Handle(Frame frame, NodeId from, bool wentToAll)
    {
        switch (frame.Kind)
        {
            case FrameKind.Join or FrameKind.Leave or FrameKind.Invoke:
                _ = AnswerAsync(frame, from);
                break;
            case FrameKind.Cancel:
                results.Cancel(frame.CallId);
                break;
            case FrameKind.Done or FrameKind.Failed or FrameKind.NotHere:
                calls.TakeReply(from, frame);
                break;
            case FrameKind.ToConnection when wentToAll && clients.Find(frame.Target) is not null:
                _ = sender.DeliverAsync(from, frame.With(FrameKind.Done));
                clients.Deliver(frame);
                break;
            default:
                clients.Deliver(frame);
                break;
        }
    }

    private async Task AnswerAsync(Frame call, NodeId caller)
    {
        Frame reply;
        try
        {
            reply = await PerformAsync(call).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            reply = call.With(FrameKind.Failed) with { Text = exception.Message };
        }

        await sender.DeliverAsync(caller, reply).ConfigureAwait(false);
    }

    private async Task<Frame> PerformAsync(Frame call)
    {
        if (clients.Find(call.Target) is not { } client)
        {
            return call.With(FrameKind.NotHere);
        }

        if (call.Kind != FrameKind.Invoke)
        {
            await clients.ChangeGroupAsync(call.Kind, client, call.Text).ConfigureAwait(false);
            return call.With(FrameKind.Done);
        }

        // Only the caller knows the type of the result.
        var result = await results.InvokeAsync(client, call.CallId, call.Message, typeof(RawResult), CancellationToken.None).ConfigureAwait(false);
        return call.With(FrameKind.Done) with { Message = [HubProtocols.Serialize(result, client.Connection.Protocol)] };
    }
}
