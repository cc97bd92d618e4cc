namespace Chirps.Hosting;

/// <summary>A marker service, registered if a part of the silo needs the mesh until the silo has stopped.</summary>
internal sealed class NodeOutlivesSilo;
