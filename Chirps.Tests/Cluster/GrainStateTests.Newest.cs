using Orleans.Storage;

namespace Chirps.Tests.Cluster;

/// <content>The serializer that the oldest supported Orleans lacks.</content>
public sealed partial class GrainStateTests
{
    [Fact]
    public void Every_type_comes_back_as_System_Text_Json_stored_it()
    {
        using var host = Build(static silo => silo.UseSystemTextJsonGrainStorageSerializer());

        AssertEveryTypeComesBack(host, typeof(SystemTextJsonGrainStorageSerializer));
    }
}
