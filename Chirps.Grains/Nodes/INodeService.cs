using Orleans.Services;

namespace Chirps.Grains.Nodes;

/// <summary>The mesh node of one silo, for the other silos of its Orleans cluster. Silos up to 0.3.0 lack this service.</summary>
[Alias("Chirps.INodeService")]
internal interface INodeService : IGrainService, IMeshOperations, IMemberQueries;
