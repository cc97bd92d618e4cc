using System.Runtime.CompilerServices;
using Chirps.Testing;

[assembly: TypeForwardedTo(typeof(TestMesh))]
