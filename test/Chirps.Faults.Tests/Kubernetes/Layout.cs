using Chirps.Faults.Checkers;
using Chirps.Tests.Architecture;

namespace Chirps.Faults.Kubernetes;

/// <summary>Manifests of <c>deploy/kubernetes</c> that run together, with the worker as the user's program.</summary>
/// <param name="Name">The name, for <c>--case</c> and for its namespace.</param>
/// <param name="Setup">The workloads.</param>
/// <param name="Kind">The kind of the object that runs the workers.</param>
/// <param name="StoreHost">The pod that must host the store.</param>
/// <param name="SpareVoter">A pod whose volume can be lost without losing data; <see langword="null"/> if there is none.</param>
/// <param name="Changes">The end of its kustomization, which continues the list of patches.</param>
internal sealed record Layout(string Name, Setup Setup, string Kind, string StoreHost, string? SpareVoter, string Changes = "")
{
    public const int Replicas = 3;

    public static IReadOnlyList<Layout> All { get; } =
    [
        new("statefulset", Setup.Mesh, "StatefulSet", "app-0", "app-1"),
        new("deployment", Setup.Orleans, "Deployment", "chirps-0", "chirps-1", "replicas: [{ name: chirps, count: 3 }]"),

        // Only the signer has a volume. No voter is named, and the seeds are the pods of the Deployment, so Chirps must give it all duties by itself.
        new("signer", Setup.Orleans, "Deployment", "authority-0", null, $$"""
            {{WithoutSeedsAndVoters("StatefulSet", "authority", "chirps", "$patch: delete")}}
            {{WithoutSeedsAndVoters("Deployment", "app", "app", "value: 'chirps:42000'")}}
            - target: { kind: Service, name: chirps }
              patch: '[{ "op": "replace", "path": "/spec/selector/app", "value": "app" }]'
            replicas: [{ name: chirps, count: 0 }]
            """),
    ];

    public bool HasVolumes => Kind == "StatefulSet";

    /// <summary>The workers' object, as kubectl names it.</summary>
    public string App => $"{Kind}/app";

    /// <summary>The commands at the heads of the manifests that create their secrets.</summary>
    public IEnumerable<string> SecretCommands => Manifests.SelectMany(File.ReadLines)
        .Where(static line => line.StartsWith("#   chirps certs ", StringComparison.Ordinal) || line.StartsWith("#   kubectl create secret ", StringComparison.Ordinal))
        .Select(static line => line.TrimStart('#', ' '));

    private string[] Manifests => HasVolumes ? [Manifest("statefulset/app.yaml")] : [Manifest("chirps.yaml"), Manifest("deployment/app.yaml")];

    /// <summary>Returns a kustomization for the folder of a run. The workers get that folder for their journals, and all pods request less, so that they fit on two cores.</summary>
    public string Kustomization(string directory) => $$"""
        resources: [{{string.Join(", ", Manifests.Select(file => Path.GetRelativePath(directory, Path.GetDirectoryName(file)!)))}}]
        patches:
        - target: { kind: {{Kind}}, name: app }
          patch: |
            - { op: add, path: /spec/template/spec/volumes/-, value: { name: journals, hostPath: { path: "{{directory}}" } } }
            - { op: add, path: /spec/template/spec/containers/0/volumeMounts/-, value: { name: journals, mountPath: /journals } }
            - { op: add, path: /spec/template/spec/containers/0/args, value: [--Role={{Setup}}] }
        - target: { group: apps }
          patch: |
            - { op: replace, path: /spec/template/spec/containers/0/resources/requests/cpu, value: 100m }
        {{Changes}}
        """;

    private static string Manifest(string name) => Path.Combine(Repository.Root, "deploy", "kubernetes", name);

    private static string WithoutSeedsAndVoters(string kind, string name, string container, string firstSeed)
    {
        string[] removed = ["Mesh__Seeds__Nodes__1", "Mesh__Seeds__Nodes__2", "Consensus__Voters__0", "Consensus__Voters__1", "Consensus__Voters__2"];
        var variables = removed.Select(static key => $"{{ name: Chirps__{key}, $patch: delete }}").Append($"{{ name: Chirps__Mesh__Seeds__Nodes__0, {firstSeed} }}");
        return $$"""
            - patch: |
                apiVersion: apps/v1
                kind: {{kind}}
                metadata: { name: {{name}} }
                spec: { template: { spec: { containers: [{ name: {{container}}, env: [{{string.Join(", ", variables)}}] }] } } }
            """;
    }
}
