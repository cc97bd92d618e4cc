namespace Auction;

public interface ILot : IGrainWithStringKey
{
    Task<int> HighestBid();
}
