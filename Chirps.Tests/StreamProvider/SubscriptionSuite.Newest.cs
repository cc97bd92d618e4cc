namespace Chirps.Tests.StreamProvider;

/// <content>Orleans lets stateless workers subscribe from 10.4 on.</content>
public sealed partial class SubscriptionSuite
{
    static partial void AddKindsOfNewestOrleans(List<SubscriberKind> kinds) => kinds.Add(SubscriberKind.StatelessWorker);
}
