using Orleans.CodeGeneration;

namespace Chirps.Grains.Nodes;

/// <summary>An <see cref="IMeshGrain"/> that understands the keys of <see cref="IMeshGrain.KeyOf"/>. Because of the version, Orleans sends its calls only to silos that have this interface.</summary>
[Alias("Chirps.IAddressedMeshGrain"), Version(1)]
internal interface IAddressedMeshGrain : IMeshGrain;
