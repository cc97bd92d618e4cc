using System.Text;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Embedded.Sessions;

/// <summary>Commands for users and their access tokens.</summary>
internal sealed partial class CommandHandler
{
    private const byte Active = 1;
    private const byte Inactive = 2;

    private string RootName => server.Options.User;

    private async ValueTask<IggyStatus> CreateUserAsync(Request request)
    {
        if (!request.TryRead(out CreateUserRequest create) || (!create.Permissions.IsEmpty && !Permissions.AreValid(create.Permissions.Span)))
        {
            return IggyStatus.InvalidCommand;
        }

        var fault = create switch
        {
            _ when !IsUserName(create.Name) => IggyStatus.InvalidUsername,
            _ when !IsPassword(create.Password) => IggyStatus.InvalidPassword,
            { Status: not (Active or Inactive) } => IggyStatus.InvalidUserStatus,
            _ => IggyStatus.Ok,
        };
        if (fault != IggyStatus.Ok)
        {
            return fault;
        }

        var user = new UserState
        {
            Id = 0,
            Name = create.Name,
            CreatedMicroseconds = Storage.Now(),
            IsActive = create.Status == Active,
            Password = PasswordHash.Make(create.Password),
            Permissions = create.Permissions.ToArray(),
        };
        var change = await Storage.ChangeAsync(catalog => catalog.AddUser(user, RootName)).ConfigureAwait(false);
        if (change.Status == IggyStatus.Ok)
        {
            Write(request, change.State.Users.Find(create.Name)!);
        }

        return change.Status;
    }

    private async ValueTask<IggyStatus> DeleteUserAsync(Request request)
        => request.TryRead(out UserTarget target)
            ? (await Storage.ChangeAsync(catalog => catalog.RemoveUser(target.User, RootName)).ConfigureAwait(false)).Status
            : IggyStatus.InvalidCommand;

    private async ValueTask<IggyStatus> UpdateUserAsync(Request request)
    {
        if (!request.TryRead(out UpdateUserRequest update))
        {
            return IggyStatus.InvalidCommand;
        }

        if (update.Status is not (null or Active or Inactive))
        {
            return IggyStatus.InvalidUserStatus;
        }

        return await UpdateUserAsync(update.User, update.Name, update.Status is { } status ? status == Active : null).ConfigureAwait(false);
    }

    /// <summary>Updates a user with the command of 0.12 clients.</summary>
    private ValueTask<IggyStatus> UpdateUserAsync(UpdateResourceRequest update)
    {
        var options = update.Options.Copy();
        var name = options.Remove(KnownOptions.UserName, out _, out var text) ? Encoding.UTF8.GetString(text) : null;
        bool? isActive = options.Remove(KnownOptions.UserStatus, out _, out var status) ? Encoding.UTF8.GetString(status) == KnownOptions.ActiveUser : null;
        return UpdateUserAsync(update.Owner, name, isActive);
    }

    private async ValueTask<IggyStatus> UpdateUserAsync(IggyIdentifier user, string? name, bool? isActive)
        => name is not null && !IsUserName(name)
            ? IggyStatus.InvalidUsername
            : (await Storage.ChangeAsync(catalog => catalog.UpdateUser(user, name, isActive, RootName)).ConfigureAwait(false)).Status;

    private async ValueTask<IggyStatus> UpdatePermissionsAsync(Request request)
        => request.TryRead(out UpdatePermissionsRequest update) && (update.Permissions.IsEmpty || Permissions.AreValid(update.Permissions.Span))
            ? (await Storage.ChangeAsync(catalog => catalog.UpdatePermissions(update.User, update.Permissions.ToArray(), RootName)).ConfigureAwait(false)).Status
            : IggyStatus.InvalidCommand;

    private async ValueTask<IggyStatus> ChangePasswordAsync(Request request)
    {
        if (!request.TryRead(out ChangePasswordRequest change))
        {
            return IggyStatus.InvalidCommand;
        }

        if (Storage.State.FindUser(change.User, RootName) is not { } user)
        {
            return IggyStatus.ResourceNotFound;
        }

        // In a mesh, all nodes log in as the root user, with a password that is part of the program.
        if (user.Id == UserState.RootId && request.Client.Node is not null)
        {
            return IggyStatus.RootUserFixed;
        }

        if (!IsPassword(change.NewPassword))
        {
            return IggyStatus.InvalidPassword;
        }

        if (!await server.Accounts.MatchesAsync(user, change.OldPassword).ConfigureAwait(false))
        {
            return IggyStatus.InvalidCredentials;
        }

        var changed = server.Accounts.WithPassword(user, change.NewPassword);
        return (await Storage.ChangeAsync(
            catalog => catalog.ChangeUser(user.Id, now => now with { Password = changed.Password, ConfiguredPassword = changed.ConfiguredPassword })).ConfigureAwait(false)).Status;
    }

    private IggyStatus GetUser(Request request)
    {
        if (!request.TryRead(out UserTarget target))
        {
            return IggyStatus.InvalidCommand;
        }

        if (Storage.State.FindUser(target.User, RootName) is { } user)
        {
            Write(request, user);
        }

        return IggyStatus.Ok;
    }

    private IggyStatus GetUsers(Request request)
    {
        foreach (var user in Storage.State.Users.Values.Prepend(Storage.State.Root))
        {
            request.Client.Dialect.Bodies.WriteUser(request.Reply, Describe(user));
        }

        return IggyStatus.Ok;
    }

    private async ValueTask<IggyStatus> CreateTokenAsync(Request request)
    {
        if (!request.TryRead(out CreateTokenRequest create))
        {
            return IggyStatus.InvalidCommand;
        }

        var (status, token) = await server.Accounts.CreateTokenAsync(request.Client.User, create).ConfigureAwait(false);
        if (status == IggyStatus.Ok)
        {
            request.Reply.WriteName(token);
        }

        return status;
    }

    private async ValueTask<IggyStatus> DeleteTokenAsync(Request request)
        => request.TryRead(out NameRequest delete)
            ? (await Storage.ChangeAsync(catalog => catalog.RemoveToken(request.Client.User, delete.Name)).ConfigureAwait(false)).Status
            : IggyStatus.InvalidCommand;

    private IggyStatus GetTokens(Request request)
    {
        foreach (var token in Storage.State.FindUser(request.Client.User, RootName)?.Tokens ?? [])
        {
            new TokenInfo(token.Name, token.ExpiresMicroseconds).Write(request.Reply);
        }

        return IggyStatus.Ok;
    }

    private static bool IsUserName(string name) => Encoding.UTF8.GetByteCount(name) is >= IggyLimits.UserNameBytesMin and <= IggyLimits.UserNameBytesMax;

    private static bool IsPassword(string password) => Encoding.UTF8.GetByteCount(password) is >= IggyLimits.PasswordBytesMin and <= IggyLimits.PasswordBytesMax;

    private UserInfo Describe(UserState user)
    {
        if (user.Id == UserState.RootId)
        {
            return new UserInfo(UserState.RootId, Storage.State.SinceMicroseconds, Active, RootName);
        }

        return new UserInfo(user.Id, user.CreatedMicroseconds, user.IsActive ? Active : Inactive, user.Name);
    }

    private void Write(Request request, UserState user)
        => new UserDetails(Describe(user), user.Id == UserState.RootId ? Permissions.OfRoot : user.Permissions).Write(request.Reply, request.Client.Dialect.Bodies);
}
