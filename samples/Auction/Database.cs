using System.Globalization;

namespace Auction;

/// <summary>Stands for your database: a file that all instances share, with one line for each price.</summary>
public sealed class Database(IConfiguration configuration)
{
    private readonly string _path = configuration["Database"] ?? "run/prices.txt";

    public async Task<int> ReadPriceAsync(CancellationToken stop)
    {
        using var file = new StreamReader(File.Open(_path, FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite));
        var prices = (await file.ReadToEndAsync(stop)).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        return int.Parse(prices.LastOrDefault("0"), CultureInfo.InvariantCulture);
    }

    public Task WritePriceAsync(int price, CancellationToken stop) => File.AppendAllTextAsync(_path, $"{price}\n", stop);
}
