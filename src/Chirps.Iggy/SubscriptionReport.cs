namespace Chirps.Iggy.Durable;

/// <summary>The stored subscriptions of a provider of <c>AddChirpsStreams</c>.</summary>
/// <param name="Classes">The grain classes that subscribe.</param>
/// <param name="Explicit">The first explicit subscriptions of the selected streams.</param>
/// <param name="ExplicitCount">The number of all explicit subscriptions of these streams.</param>
public sealed record SubscriptionReport(IReadOnlyList<SubscriberClassReport> Classes, IReadOnlyList<ExplicitSubscriptionReport> Explicit, int ExplicitCount);

/// <summary>A grain class that subscribes to streams.</summary>
/// <param name="Class">Orleans' name of the class.</param>
/// <param name="Cluster">The cluster that has it, or had it last.</param>
/// <param name="Patterns">The namespaces of its implicit subscriptions, such as <c>namespace:orders</c>.</param>
/// <param name="AbsentSince">Since when the running silos miss it; <see langword="null"/> if they do not.</param>
public sealed record SubscriberClassReport(string Class, string Cluster, IReadOnlyList<string> Patterns, DateTimeOffset? AbsentSince);

/// <summary>An explicit subscription to a stream.</summary>
/// <param name="Stream">The namespace and key of the stream, with a slash between them.</param>
/// <param name="Id">The id of its handle.</param>
/// <param name="Subscriber">The id of the grain or client.</param>
/// <param name="Cluster">The cluster that made it.</param>
public sealed record ExplicitSubscriptionReport(string Stream, Guid Id, string Subscriber, string Cluster);
