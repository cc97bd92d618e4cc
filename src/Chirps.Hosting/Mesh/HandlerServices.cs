using Chirps.Node;

namespace Chirps.Hosting;

/// <summary>What the subscribers and responders of a node share.</summary>
internal sealed record HandlerServices(MeshNode Node, MessageValues Values, HandlerFailures Failures, HandlerLifeCycle LifeCycle, HandlerWatch Watch);
