#!/usr/bin/env perl
# openssl.pl: replaces the Makefile in a configured source tree of OpenSSL, which is the current folder. The Makefile takes 15 seconds to write,
# and starts an interpreter for each template. This script fills in the templates of headers and sources, and writes two files:
#   options.txt   the compiler options of all sources
#   sources.tsv   for each source: its path, its own compiler options and, for assembly code, its generator
use strict;
use warnings;
use lib qw(. Configurations util/perl providers/common/der);
use OpenSSL::fallback 'external/perl/MODULES.txt';
use OpenSSL::Template;
use OpenSSL::paramnames;
use configdata;
use oids_to_c;

my %generators = %{$unified_info{generate}};

sub entries { return map { @{$_ // []} } @_; }

sub write_file {
  my ($file, $text) = @_;
  open(my $output, '>', $file) or die "$file: $!\n";
  print $output $text;
  close($output) or die "$file: $!\n";
}

sub fill_template {
  my ($file) = @_;
  my $text = OpenSSL::Template->new(TYPE => 'FILE', SOURCE => $file)->fill_in(
    HASH => { config => \%config, target => \%target, disabled => \%disabled, autowarntext => ["Generated from $file"] },
    PACKAGE => 'Template',
    PREPEND => 'use platform;',
    BROKEN => sub { my %fault = @_; die "$file: $fault{error}\n"; });
  return $text // die "$file: $Text::Template::ERROR\n";
}

# Each template gets a child process, because the modules of templates keep state.
for my $file (grep { /\.[ch]$/ && -e "$_.in" } sort keys %generators) {
  my $child = fork // die "fork: $!\n";
  if ($child == 0) {
    write_file($file, fill_template("$file.in"));
    exit 0;
  }
  waitpid($child, 0);
  exit 1 if $?;
}

my @defines = (entries(@target{qw(defines lib_defines)}, @config{qw(defines lib_defines)}), map { "$_='\"/nonexistent\"'" } qw(OPENSSLDIR ENGINESDIR MODULESDIR));
write_file('options.txt', join(' ', $target{cflags}, $target{lib_cppflags}, map("-D$_", @defines)));

my %rows;
for my $library (qw(libcrypto libssl providers/libcommon.a providers/libdefault.a)) {
  for my $object (grep { /\.o$/ } entries($unified_info{sources}{$library})) {
    my ($source) = entries($unified_info{sources}{$object});
    my @includes = map { "-I$_" } entries(@{$unified_info{includes}}{$object, $library});
    my @switches = map { "-D$_" } entries(@{$unified_info{defines}}{$object, $library});
    my $generator = $source =~ /\.s$/i && $generators{$source} ? "@{$generators{$source}} $target{perlasm_scheme}" : '';
    $rows{$source} //= "$source\t@includes @switches\t$generator\n";
  }
}
write_file('sources.tsv', join('', @rows{sort keys %rows}));
