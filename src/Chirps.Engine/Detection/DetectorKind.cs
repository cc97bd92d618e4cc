namespace Chirps.Engine.Detection;

/// <summary>What raises suspicions. Suspicion, refutation, death and events work the same way for both.</summary>
public enum DetectorKind
{
    /// <summary>Direct and indirect probes (SWIM, Lifeguard). The cost per node is constant.</summary>
    Swim,

    /// <summary>Phi-accrual detection on gossiped heartbeats (chitchat). It adapts to the network; its cost grows with the number of members.</summary>
    Phi,
}
