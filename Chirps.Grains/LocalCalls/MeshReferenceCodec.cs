using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Serializers;

namespace Chirps.Grains;

/// <summary>
/// Serializes references to <see cref="IMeshGrain"/> under the name of the interface, also where a value may be of any type. Orleans would use the name of the reference's class, which
/// differs between silos and clients, see <see cref="LocalMeshGrain"/>.
/// </summary>
internal sealed class MeshReferenceCodec(IServiceProvider services) : ISpecializableCodec
{
    public bool IsSupportedType(Type type) => !type.IsInterface && typeof(GrainReference).IsAssignableFrom(type) && typeof(IMeshGrain).IsAssignableFrom(type);

    public IFieldCodec GetSpecializedCodec(Type type) => services.GetRequiredService<ICodecProvider>().GetCodec<IMeshGrain>();
}
