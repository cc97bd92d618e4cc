using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization.TypeSystem;

namespace Chirps.Tests.Federation;

/// <summary>Calls to a cluster whose silos run different versions of the user's program.</summary>
[Trait("Group", "waits")]
public sealed class ClusterUpgradeTests
{
    private volatile bool _isCalling;
    private TypeResolver? _formerVersion;

    [Fact]
    public async Task A_new_method_is_served_while_one_silo_has_it()
    {
        await using var pair = new ClusterPair { Configure = silo => silo.Services.AddSingleton<TypeResolver>(new HidingResolver(this)) };
        await pair.StartPairAsync(static clusters => clusters.Open<IDiscounts>());
        var keys = Enumerable.Range(0, 40).Select(static key => (long)key).ToArray();
        _isCalling = true;

        var discounts = await Task.WhenAll(keys.Select(key => pair.EuFromUs.GetGrain<IDiscounts>(key).Discount()));

        Assert.Equal(keys, discounts);
        Assert.Contains(pair.Eu.Silos, silo => silo.ServiceProvider.GetRequiredService<TypeResolver>() == _formerVersion);
    }

    /// <summary>Hides the methods of <see cref="IDiscounts"/> from the silo that gets the first call. Which one that is depends on the round trips.</summary>
    private sealed class HidingResolver(ClusterUpgradeTests test) : TypeResolver
    {
        private readonly CachedTypeResolver _all = new();

        public override Type ResolveType(string name) => TryResolveType(name, out var type) ? type : throw new TypeAccessException(name);

        public override bool TryResolveType(string name, out Type type)
        {
            if (test._isCalling && name.Contains($"Invokable_{nameof(IDiscounts)}", StringComparison.Ordinal))
            {
                Interlocked.CompareExchange(ref test._formerVersion, this, null);
                if (test._formerVersion == this)
                {
                    type = null!;
                    return false;
                }
            }

            return _all.TryResolveType(name, out type);
        }
    }
}
