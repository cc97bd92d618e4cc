using DemoTools;

namespace Chirps.Silo.Demo;

/// <content>The Orleans client: a message through a grain, and membership events from a stream.</content>
internal sealed partial class DemoRun
{
    private async Task SendFromClient(DemoClient client, DemoNode target, CancellationToken cancellationToken)
    {
        display.Step($"an Orleans client connects to {Host.Name} and subscribes to the membership stream");
        await client.StartAsync(cancellationToken);
        var receipt = await client.SendAsync(target, Topic, cancellationToken);
        display.Step($"client: IMeshGrain.SendTo({target.Name}) returns {receipt.Outcome}");
        if (receipt.Outcome != SendOutcome.Delivered)
        {
            throw new DemoException($"the client's message was not delivered: {receipt}");
        }
    }

    /// <summary>Prints the client's membership events until one reports a node in a state.</summary>
    private Task PrintEvents(DemoClient client, DemoNode subject, MemberState state, CancellationToken cancellationToken)
    {
        return Until($"the client's stream reports {subject.Name} {state}", _detectionTimeout, PrintReceived, cancellationToken);

        bool PrintReceived()
        {
            while (client.TryTake(out var change))
            {
                display.Step($"client: the stream reports {change.Member.Id} {change.Member.State}");
                if (change.Member.Id.Value == subject.Name && change.Member.State == state)
                {
                    return true;
                }
            }

            return false;
        }
    }
}
