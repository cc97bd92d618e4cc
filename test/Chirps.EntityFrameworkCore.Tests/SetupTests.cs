using Chirps.EntityFrameworkCore;
using Chirps.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.EntityFrameworkCore;

/// <summary>A setup that cannot publish in a transaction says so. These tests open no connection.</summary>
public sealed class SetupTests
{
    [Fact]
    public void A_context_has_its_usual_tables_and_does_not_ask_for_the_node()
    {
        var services = new ServiceCollection().AddSingleton<IMesh>(static _ => throw new InvalidOperationException("The node was started."));
        using var provider = AddShop(services).BuildServiceProvider();
        using var plain = new ShopDb(new DbContextOptionsBuilder<ShopDb>().UseNpgsql().Options);

        var db = provider.GetRequiredService<ShopDb>();

        Assert.Equal(plain.Database.GenerateCreateScript(), db.Database.GenerateCreateScript());
        Assert.Equal(0, db.SaveChanges());
    }

    [Fact]
    public void A_context_without_UseChirps_does_not_publish_in_another_way()
    {
        using var db = new ShopDb(new DbContextOptionsBuilder<ShopDb>().UseNpgsql().Options);

        var failure = Assert.Throws<InvalidOperationException>(() => db.Publish("orders", "tea"));

        Assert.Contains("UseChirps", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_another_store_Publish_throws()
    {
        await using var mesh = await TestMesh.StartAsync(1, static (builder, _) => AddShop(builder.Services));
        var db = mesh.Services(0).GetRequiredService<ShopDb>();

        var failure = Assert.Throws<InvalidOperationException>(() => db.Publish("orders", "tea"));

        Assert.Contains("AddChirpsPostgres", failure.Message, StringComparison.Ordinal);
        Assert.False(db.ChangeTracker.HasChanges());
    }

    [Fact]
    public async Task With_another_store_a_transactional_consumer_stops_the_start()
    {
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(
            static () => TestMesh.StartAsync(1, static (builder, _) => AddShop(builder.Services).AddTransactionalConsumer<string, Billing, ShopDb>("orders", "billing")));

        Assert.Contains("AddChirpsPostgres", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("transient context", "ShopDb is registered as Transient")]
    [InlineData("singleton handler", "Billing is registered as Singleton")]
    [InlineData("second context", "DbContext is registered with its own instance of ShopDb")]
    [InlineData("second context beside a pool", "DbContext is registered with its own instance of ShopDb")]
    [InlineData("second context beside two names", "IDisposable is registered with its own instance of ShopDb")]
    [InlineData("second context before two names", "IDisposable is registered with its own instance of ShopDb")]
    [InlineData("second context that is replaced", "AddChirpsPostgres")]
    [InlineData("context with two names", "AddChirpsPostgres")]
    public async Task A_handler_that_may_get_another_context_than_that_of_its_transaction_stops_the_start(string setup, string expected)
    {
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(
            () => TestMesh.StartAsync(1, (builder, _) => Add(builder.Services.AddTransactionalConsumer<string, Billing, ShopDb>("orders", "billing"))));

        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);

        IServiceCollection Add(IServiceCollection services) => setup switch
        {
            "transient context" => services.AddDbContext<ShopDb>(static db => db.UseNpgsql(), ServiceLifetime.Transient),
            "singleton handler" => AddShop(services).AddSingleton<Billing>(),
            "second context" => AddShop(services).AddScoped<DbContext, ShopDb>(),
            "second context beside a pool" => services.AddDbContextPool<ShopDb>(static db => db.UseNpgsql()).AddScoped<DbContext, ShopDb>(),
            "second context beside two names" => services.AddDbContext<DbContext, ShopDb>(static db => db.UseNpgsql()).AddScoped<IDisposable, ShopDb>(),
            "second context before two names" => services.AddScoped<IDisposable, ShopDb>().AddDbContext<DbContext, ShopDb>(static db => db.UseNpgsql()),
            "second context that is replaced" => AddShop(services).AddScoped<DbContext, ShopDb>().AddScoped<DbContext>(static scope => scope.GetRequiredService<ShopDb>()),
            _ => services.AddDbContext<DbContext, ShopDb>(static db => db.UseNpgsql()),
        };
    }

    [Theory]
    [InlineData(true, "IDisposable is registered with its own instance of ShopDb")]
    [InlineData(false, "AddChirpsPostgres")]
    public async Task A_second_context_is_also_found_if_the_consumer_names_a_base_class(bool hasSecond, string expected)
    {
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => TestMesh.StartAsync(1, (builder, _) =>
        {
            var services = hasSecond ? builder.Services.AddScoped<IDisposable, ShopDb>() : builder.Services;
            services.AddDbContext<DbContext, ShopDb>(static db => db.UseNpgsql()).AddTransactionalConsumer<string, Billing, DbContext>("orders", "billing");
        }));

        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ServiceLifetime.Singleton, ServiceLifetime.Scoped, "OrderBook is registered as Singleton")]
    [InlineData(ServiceLifetime.Scoped, ServiceLifetime.Singleton, "Repository<ShopDb> is registered as Singleton")]
    [InlineData(ServiceLifetime.Transient, ServiceLifetime.Scoped, "AddChirpsPostgres")]
    public async Task A_handler_that_reaches_a_context_through_a_singleton_stops_the_start(ServiceLifetime book, ServiceLifetime repository, string expected)
    {
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => TestMesh.StartAsync(1, (builder, _) =>
        {
            builder.Services.Add(new ServiceDescriptor(typeof(OrderBook), typeof(OrderBook), book));
            builder.Services.Add(new ServiceDescriptor(typeof(Repository<>), typeof(Repository<>), repository));
            AddShop(builder.Services).AddTransactionalConsumer<string, Booking, ShopDb>("orders", "booking");
        }));

        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }

    private static IServiceCollection AddShop(IServiceCollection services) => services.AddDbContext<ShopDb>(static (provider, db) => db.UseChirps(provider).UseNpgsql());

    private sealed record Repository<TContext>(TContext Db);

    private sealed record OrderBook(Repository<ShopDb> Orders);

    private sealed class Booking(OrderBook book) : IMeshHandler<string>
    {
        public async ValueTask HandleAsync(string value, MeshMessage<string> message, CancellationToken cancellationToken) => await book.Orders.Db.AddAsync(new Order(value), cancellationToken);
    }

    private sealed class Billing : IMeshHandler<string>
    {
        public ValueTask HandleAsync(string value, MeshMessage<string> message, CancellationToken cancellationToken) => default;
    }
}
