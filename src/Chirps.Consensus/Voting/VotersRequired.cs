namespace Chirps.Consensus.Voting;

/// <summary>Registered if the application cannot serve without the voters, as a silo whose membership table they store. Its node is then not ready without a majority.</summary>
internal sealed class VotersRequired;
