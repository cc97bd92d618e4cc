namespace Chirps.Hosting;

/// <summary>
/// A marker service, registered if a part of the silo needs the mesh until the silo has stopped. That part then stops the node. Otherwise, the node stops as soon as the silo serves no more grains.
/// </summary>
internal sealed class NodeOutlivesSilo;
