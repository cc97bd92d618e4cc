using Microsoft.AspNetCore.Authorization;

namespace Chirps.Hosting.Http;

/// <summary>Marks an endpoint that answers every caller, whatever the host's authorization requires, and decides by itself how much to reveal.</summary>
internal sealed class ProbeMark : IAllowAnonymous;
